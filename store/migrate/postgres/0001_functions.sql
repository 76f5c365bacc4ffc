-- The functions and operators of SQLite that the store's statements use, so that each statement is written once.

-- json_document parses a body. It is NULL for a damaged one, which must not fail a statement about other rows.
-- PostgreSQL refuses \u0000 and lone surrogates anywhere in a document, so they read as U+FFFD.
CREATE FUNCTION json_document(body text) RETURNS json LANGUAGE plpgsql IMMUTABLE STRICT AS $$ BEGIN
  IF strpos(body, '\u') > 0 THEN
    body := regexp_replace(replace(body, '\\', '\u005c'), '\\u(0000|[dD][89a-fA-F]..)', '\\ufffd', 'g');
  END IF;
  RETURN body::json;
EXCEPTION WHEN invalid_text_representation THEN
  RETURN NULL;
END $$;

CREATE FUNCTION json_valid(body text) RETURNS boolean IMMUTABLE RETURN json_document(body) IS NOT NULL;

-- A path is 'Key' or '$.Key.Key'.
CREATE FUNCTION json_at(body text, path text) RETURNS json IMMUTABLE
  RETURN json_document(body) #> string_to_array(ltrim(path, '$.'), '.');

-- json_extract and ->> return text whatever the value is. Compare a number as CAST(body ->> 'Key' AS bigint).
CREATE FUNCTION json_extract(body text, path text) RETURNS text IMMUTABLE RETURN json_at(body, path) #>> '{}';
CREATE OPERATOR ->> (LEFTARG = text, RIGHTARG = text, FUNCTION = json_extract);

-- -> returns JSON as text. Test a boolean as body -> 'Key' = 'true'.
CREATE FUNCTION json_source(body text, path text) RETURNS text IMMUTABLE RETURN json_at(body, path)::text;
CREATE OPERATOR -> (LEFTARG = text, RIGHTARG = text, FUNCTION = json_source);

-- json_each returns the elements of an array.
CREATE FUNCTION json_each(body text, path text DEFAULT '$') RETURNS TABLE (value text)
LANGUAGE plpgsql IMMUTABLE ROWS 3 AS $$ DECLARE list json := json_at(body, path); BEGIN
  IF json_typeof(list) = 'array' THEN
    RETURN QUERY SELECT json_array_elements_text(list);
  END IF;
END $$;

CREATE FUNCTION instr(whole text, part text) RETURNS integer IMMUTABLE RETURN strpos(whole, part);

-- +column keeps the planner from using an index on the column.
CREATE FUNCTION same_text(value text) RETURNS text IMMUTABLE RETURN value || '';
CREATE OPERATOR + (RIGHTARG = text, FUNCTION = same_text);
