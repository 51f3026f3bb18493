name: Bug
description: A node, the SDK or a command does something wrong.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Do not report a vulnerability here; SECURITY.md says how. Remove tokens, private keys and confidential data from what you paste.
        If data seems lost or wrong, copy the data directories of all nodes before you change anything.
  - type: textarea
    id: steps
    attributes:
      label: Steps
      description: The commands or the code, and any fault at that time, such as a restart, a partition or a full disk.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what you expected
      description: For an error of the SDK, include its `code` and `outcome`.
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: "`quorate --version`, `node --version`, the operating system, and the client if it is not our SDK."
    validations:
      required: true
  - type: textarea
    id: cluster
    attributes:
      label: State of the cluster
      description: The output of `quorate status` and `quorate doctor`.
      render: text
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: Of all nodes, from shortly before the problem.
      render: text
