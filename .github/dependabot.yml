version: 2
updates:
  - package-ecosystem: deno
    directories: [/, /apiserver/ui/app]
    schedule: { interval: monthly }
    groups:
      libraries: { patterns: ["*"] }
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule: { interval: monthly }
    groups:
      actions: { patterns: ["*"] }
  - package-ecosystem: docker
    directories: [/]
    schedule: { interval: monthly }
    groups:
      images: { patterns: ["*"] }
  - package-ecosystem: npm
    directories: [/scripts/site]
    schedule: { interval: monthly }
    groups:
      site: { patterns: ["*"] }
  # Such an update passes CI only after `deno task engines`.
  - package-ecosystem: gomod
    directories: [/shared/render/engines]
    schedule: { interval: monthly }
    groups:
      engines: { patterns: ["*"] }
