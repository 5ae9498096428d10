#!/bin/sh
# Regenerates the screenshots of the README and the manual from a real run. Needs Chromium.
set -eu
docs=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
(cd "$docs/.." && cargo build --quiet --workspace --bins)
cd "$work"

# Exit code 1 means that the run found the planted bug.
"$docs/../target/debug/harness" test --nemesis partition,kill --time-limit 15 --bug accept-below-promise &&
    status=0 || status=$?
[ "$status" = 1 ]

# Arguments: the page, the height in pixels, and the name of the picture.
screenshot() {
    chromium --headless --no-sandbox --hide-scrollbars --user-data-dir="$work/profile" --virtual-time-budget=5000 \
        --window-size="1400,$2" --screenshot="$docs/$3" "file://$work/$1" 2>/dev/null
}

screenshot store/latest/report.html 1400 report-invalid.png
# Chromium's screenshots ignore the scroll position, so this copy of the page has only the section "Whole run".
sed 's|</style>|main > :not(#run), footer { display: none !important; }</style>|; s|<meta http-equiv="Content-Security-Policy"[^>]*>||' \
    store/latest/report.html > run.html
screenshot run.html 1500 report-run.png
