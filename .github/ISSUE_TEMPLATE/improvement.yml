name: Improvement
description: Describe a task that is hard with Convoy, or a question that the manual does not answer.
body:
  - type: textarea
    attributes:
      label: What are you trying to do?
      description: Commits by Convoy, render plugins, traffic shifting and an agent are not planned.
    validations:
      required: true
  - type: textarea
    attributes:
      label: What did you try?
      description: Name the commands, pages and search terms.
