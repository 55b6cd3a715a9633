version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    allow:
      # Indirect dependencies are bundled too.
      - dependency-type: all
    groups:
      node:
        patterns: ['node-linux-*']
      node-pty:
        patterns: ['@lydell/node-pty*']
      patches:
        update-types: [patch]
    ignore:
      - dependency-name: 'node-linux-*'
        update-types: ['version-update:semver-major']
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
