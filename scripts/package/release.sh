#!/usr/bin/env bash
# Collects the platform-independent files of a release. Run it in the repository's root, after `deno task package`.
set -euo pipefail
usage="usage: $0 VERSION IMAGE_REPOSITORY OUTPUT_FOLDER"
version=${1:?$usage} image=${2:?$usage} output=${3:?$usage}

if [ ! -f "dist/convoy-$version.tgz" ]; then
  echo "error: Cannot release $version: dist/convoy-$version.tgz not found. Check the version in package.json." >&2
  exit 1
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$output"
cp "dist/convoy-$version.tgz" "dist/convoy-windows-$version.tgz" dist/convoy.js dist/convoy.cdx.json "$output"

# The published chart and manifest use the published image by default.
sed "s|localhost/convoy:dev|$image:$version|" deploy/install.yaml >"$output/install.yaml"
cp -R deploy/chart "$scratch/chart"
sed "s|repository: localhost/convoy\$|repository: $image|; s|tag: dev\$|tag: \"$version\"|" \
  deploy/chart/values.yaml >"$scratch/chart/values.yaml"
helm package "$scratch/chart" --version "$version" --app-version "$version" --destination "$scratch"
# Helm gives the archive the same name as the npm package.
mv "$scratch/convoy-$version.tgz" "$output/convoy-chart-$version.tgz"
