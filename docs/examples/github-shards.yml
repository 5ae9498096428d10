# A nightly campaign on four machines of GitHub Actions. In both jobs, add the steps that check out your project
# and install the harness, from the workflow that `harness init --ci github` writes.
on:
  schedule:
    - cron: "0 1 * * *"
jobs:
  part:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix: { part: [1, 2, 3, 4] }
    steps:
      - run: >-
          harness campaign ./mydb.toml --workload all --time 2h --unknown pass-weak
          --seed ${{ github.run_id }} --shard ${{ matrix.part }}/4
      - run: tar -cf part-${{ matrix.part }}.tar store/campaigns
        if: always()
      - uses: actions/upload-artifact@v6
        if: always()
        with: { name: "part-${{ matrix.part }}", path: "part-*.tar" }
  summary:
    needs: part
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/download-artifact@v7
        with: { path: parts, merge-multiple: true }
      - run: for part in parts/*.tar; do tar -xf "$part"; done
      - run: harness campaign --merge store/campaigns/* --unknown pass-weak --junit campaign.xml
