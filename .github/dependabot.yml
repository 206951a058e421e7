# Proposes dependency updates: each week, one pull request per ecosystem for minor and patch
# versions, and one for each major version. The peers of the benchmarks stay at their measured versions.
version: 2

updates:
  - package-ecosystem: cargo
    directories: [/]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      compatible: { update-types: [minor, patch] }
  - package-ecosystem: npm
    directories: [/node, /examples/fenced/node]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      compatible: { update-types: [minor, patch] }
  - package-ecosystem: pip
    directories: [/tools, /examples/fenced/python]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      compatible: { update-types: [minor, patch] }
  - package-ecosystem: gomod
    directories: [/go, /examples/go, /examples/fenced/go, /testing/agents/go, /testing/histories]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      compatible: { update-types: [minor, patch] }
  # Only patches, because the starter is compiled against the oldest versions that it supports.
  - package-ecosystem: maven
    directories: [/java/spring]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    ignore:
      - dependency-name: "*:seafoam"
      - dependency-name: "*"
        update-types: ["version-update:semver-major", "version-update:semver-minor"]
    groups:
      compatible: { update-types: [patch] }
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/interpreters, /.github/actions/linux]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      compatible: { update-types: [minor, patch] }
