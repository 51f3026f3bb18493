name: Failing test or seed
description: A test fails, even if only sometimes, or `npm run sim` reports a violation.
labels: [bug]
body:
  - type: input
    id: command
    attributes:
      label: Command
      description: With its seed, if it printed one or `QUORATE_SEED` was set.
      placeholder: npm run sim -- --seed 1226000006 --minutes 2 --load light
    validations:
      required: true
  - type: input
    id: commit
    attributes:
      label: Commit or version
      description: A seed gives the same history only with the same code.
    validations:
      required: true
  - type: textarea
    id: output
    attributes:
      label: Output
      description: The failure. For a test, also the section "this machine" and the last lines.
      render: text
    validations:
      required: true
  - type: input
    id: frequency
    attributes:
      label: How often it fails
      placeholder: 1 of 5 runs, while the machine was busy
