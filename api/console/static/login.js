// Moves the token of a login link from the URL into the form.

function takeToken() {
  const input = document.getElementById("field-token");
  const field = input?.parentElement;
  if (!(input instanceof HTMLInputElement) || !field || location.hash.length < 2 || location.hash === "#main") return;
  input.value = location.hash.slice(1);
  field.hidden = true;
  history.replaceState(null, "", location.pathname + location.search);
  document.getElementById("submit-form")?.focus();
}

takeToken();
addEventListener("hashchange", takeToken); // a new link, pasted into the same tab
