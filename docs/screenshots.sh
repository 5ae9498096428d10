#!/bin/sh
# Regenerates the screenshots of the README and the manual from real runs. Needs Chromium, Python and pngquant.
set -eu
docs=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
(cd "$docs/.." && cargo build --quiet --workspace --bins)
cd "$work"

# Exit code 1 means that the run found the planted bug.
find_bug() {
    "$docs/../target/debug/harness" test "$@" && status=0 || status=$?
    [ "$status" = 1 ]
}

# Arguments: the page, the size in pixels, and the name of the picture.
screenshot() {
    chromium --headless --no-sandbox --hide-scrollbars --user-data-dir="$work/profile" --virtual-time-budget=5000 \
        --window-size="$2" --screenshot="$docs/$3" "file://$work/$1" 2>/dev/null
}

# Prints the latest report without the elements that match a CSS selector.
hide() {
    sed "s|</style>|$1 { display: none !important; }</style>|"'; s|<meta http-equiv="Content-Security-Policy"[^>]*>||' \
        store/latest/report.html
}

find_bug "$docs/examples/paxos.toml" --set bug=accept-below-promise --schedule "$docs/examples/accept-below-promise.json"
hide '.bar, #steps ~ *, footer, .stepped-head p, .stepped .claim, .stepped details' > steps.html
screenshot steps.html 1280,805 report-steps.png
pngquant --force --nofs --strip --output "$docs/report-steps.png" 128 "$docs/report-steps.png"

find_bug "$docs/examples/raft.toml" --schedule "$docs/examples/longest-log.json"
hide '.bar, #steps ~ *, footer, .stepped-head p, .stepped .claim, .stepped details' > log.html
screenshot log.html 1280,1310 report-log.png
pngquant --force --nofs --strip --output "$docs/report-log.png" 128 "$docs/report-log.png"

find_bug --nemesis partition,kill --time-limit 15 --bug accept-below-promise
screenshot store/latest/report.html 1400,1400 report-invalid.png
# Chromium's screenshots ignore the scroll position, so this copy of the page has only the section "Whole run".
hide 'main > :not(#run), footer' > run.html
screenshot run.html 1400,1500 report-run.png
