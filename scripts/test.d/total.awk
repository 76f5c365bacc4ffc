# Prints the tiers' results and their sum. It fails if a tier failed, or with strict=1 if one left something out.
{ print }
$2 == "FAILED" || strict && $2 != "ok" { status = 1 }
/\(cached\)$/ { next }
{ passed += $3; failed += $5; skipped += $7; cpu += $13 }
END {
	if (NR > 1) printf "%d s CPU in all\n", cpu
	printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
	exit status
}
