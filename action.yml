name: splitbrain
description: Test your service with simulated crashes, timeouts and lost responses.
inputs:
  file:
    description: The system.toml to test. Use an empty string to only install splitbrain.
    default: system.toml
  args:
    description: Options for `splitbrain sim`, separated by whitespace. Quotes have no effect.
    default: ''
  cache:
    description: Whether to keep the setup cache and the results for --changed between jobs.
    default: 'false'
  archive:
    description: >
      The path of a .tar.gz file from `cargo xtask dist`. Without one, the action compiles
      splitbrain and caches the result.
    default: ''
outputs:
  exit-code:
    description: 0 if the test passed, 1 if it failed, 2 if it was inconclusive, 3 if it could not run.
    value: ${{ steps.test.outputs.exit-code }}
runs:
  using: composite
  steps:
    - id: prepare
      shell: bash
      run: '"$GITHUB_ACTION_PATH/tools/action/action.sh" prepare'
      env:
        FILE: ${{ inputs.file }}
    - id: cache
      if: inputs.archive == ''
      uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/splitbrain/bin
        key: ${{ steps.prepare.outputs.key }}
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/tools/action/action.sh" install'
      env:
        ARCHIVE: ${{ inputs.archive }}
    # Save now, because the usual post step is skipped when the test finds a bug.
    - if: inputs.archive == '' && steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/splitbrain/bin
        key: ${{ steps.prepare.outputs.key }}
    - if: inputs.cache == 'true'
      uses: actions/cache/restore@v5
      with:
        path: ${{ steps.prepare.outputs.results }}
        key: ${{ steps.prepare.outputs.results-prefix }}${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: ${{ steps.prepare.outputs.results-prefix }}
    - id: test
      if: inputs.file != ''
      shell: bash
      run: '"$GITHUB_ACTION_PATH/tools/action/action.sh" test'
      env:
        FILE: ${{ inputs.file }}
        ARGS: ${{ inputs.args }}
    # What has passed is worth keeping even if something else has failed.
    - if: ${{ !cancelled() && inputs.cache == 'true' && steps.test.outputs.exit-code != '' }}
      uses: actions/cache/save@v5
      with:
        path: ${{ steps.prepare.outputs.results }}
        key: ${{ steps.prepare.outputs.results-prefix }}${{ github.run_id }}-${{ github.run_attempt }}
