name: Set up the test environment
description: Installs Node.js, Go, Python and the system packages that the tests need, and selects the browser.

inputs:
  node-version:
    description: Major version of Node.js.
    required: true
  cache:
    description: Whether to restore and save the npm and Go caches.
    default: "true"

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v7
      with:
        node-version: ${{ inputs.node-version }}
        check-latest: true # The runner's cached release may be older than the minimum in package.json.
        cache: ${{ inputs.cache == 'true' && 'npm' || '' }}
        package-manager-cache: false
    - uses: actions/setup-go@v7
      with:
        go-version: stable
        cache: ${{ inputs.cache }}
        cache-dependency-path: "**/go.sum"
    - uses: actions/setup-python@v7
      with:
        python-version-file: .python-version
    - name: Install system packages
      shell: bash
      run: |
        sudo apt-get update
        sudo apt-get install --yes --no-install-recommends bubblewrap iproute2
    - name: Allow the user namespaces that the sandbox needs
      shell: bash
      run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
    # The runner image includes Google Chrome. Ubuntu's own Chromium is only available as a snap.
    - name: Select the browser
      shell: bash
      run: echo PEERSTER_BROWSER=/usr/bin/google-chrome >>"$GITHUB_ENV"
