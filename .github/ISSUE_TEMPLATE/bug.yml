name: Bug report
description: Report a wrong result, a stall or a false alarm. For a vulnerability, read SECURITY.md instead.
body:
  - type: textarea
    attributes:
      label: What happened, and what did you expect?
      description: Include the commands and the smallest manifests that show it. Remove all credentials.
    validations:
      required: true
  - type: textarea
    attributes:
      label: Status
      description: The output of `convoy status NAME -o wide` and `convoy check`.
  - type: textarea
    attributes:
      label: Versions
      description: The output of `convoy version`, the Kubernetes version, and how Convoy is installed.
    validations:
      required: true
