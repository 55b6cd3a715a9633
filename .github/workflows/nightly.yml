name: Nightly

on:
  schedule:
    - cron: '47 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      # The tests that CI skips, and more seeds for the simulations. A skipped test fails this job.
      - run: sudo env "PATH=$PATH" CI=true SKEP_TEST_STRICT=1 npm run reliability -- long-run --again
