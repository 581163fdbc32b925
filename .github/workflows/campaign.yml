# Runs a tenth of scripts/campaign every week, with a new seed. See test/README.md#the-weekly-campaign.
name: Campaign

on:
  schedule:
    - cron: "17 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list # omits the part that needs a Horcrux binary
        shell: bash # with pipefail
        run: scripts/campaign --percent 10 --list | grep -vx Horcrux | jq -Rrn '"parts=\([inputs])"' >>"$GITHUB_OUTPUT"

  # Each part is a job, because GitHub ends a job after six hours.
  part:
    name: ${{ matrix.part }}
    needs: list
    strategy:
      fail-fast: false
      max-parallel: 10 # leaves runners for CI
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # As in ci.yml, the tests need Debian, privileges and an init process.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the compatibility tests build earlier releases
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Let tests run programs from /dev/shm
        run: mount -o remount,exec /dev/shm
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: scripts/debian iproute2 nftables strace softhsm2 jq curl
      - run: scripts/campaign --percent 10 --only "^$PART\$"
        timeout-minutes: 330 # leaves time to upload the logs
        env:
          PART: ${{ matrix.part }}
          CAMPAIGN_LOGS: /tmp/campaign-logs
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: logs-${{ strategy.job-index }}
          path: /tmp/campaign-logs
