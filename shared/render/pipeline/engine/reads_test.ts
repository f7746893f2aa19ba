import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import { packTar } from "modern-tar";
import { createEngines, type HelmJob, type HelmOutput, TemplateError } from "./mod.ts";

const RELEASE = "revision isUpgrade";
const ALL = `${RELEASE} allApiVersions`;

/** Templates and what they read. */
const CASES: Record<string, string[]> = {
  "": [
    "{{ .Release.Name }} {{ .Release.Namespace }} {{/* .Release.Revision */}} {{ .Capabilities.KubeVersion }}",
    "{{ if false }}{{ .Release.Revision }}{{ end }}{{ toYaml .Values }}",
    '{{ define "a" }}{{ .context.Release.Name }}{{ end }}{{ include "a" (dict "context" $) }}',
    '{{ tpl "{{ .Release.Name }}" (merge (dict "a" 1) (deepCopy .)) }}',
    '{{ with .Release }}{{ .Name }}{{ end }}{{ (index (list . 1) 0).Release.Name }}{{ pick .Release "Name" }}',
  ],
  revision: [
    "{{ .Release.Revision }}",
    "{{ $copy := deepCopy . }}{{ with $copy.Release }}{{ .Revision }}{{ end }}",
    '{{ tpl (print "{{ .Release.Rev" "ision }}") . }}',
    '{{ index . "Release" (print "Rev" "ision") }}',
    '{{ "Revision" | get .Release }}',
    '{{ dig "Revision" 0 .Release }}',
    '{{ pluck "Revision" .Release }}',
  ],
  isUpgrade: ["{{ .Release.IsUpgrade }}", "{{ if and true $.Release.IsInstall }}a{{ end }}"],
  [RELEASE]: [
    "{{ .Release }}",
    "{{ toYaml .Release }}",
    "{{ range .Release }}{{ . }}{{ end }}",
    '{{ printf "%v" (list (dict "a" (deepCopy .Release))) }}',
    "{{ values .Release }}",
    "{{ chunk 1 (list .Release) }}",
    "{{ keys (dict .Release 1) }}",
    '{{ omit .Release "Revision" | toJson }}',
    '{{ $_ := set .Values "a" .Release }}{{ .Values.YAML }}',
  ],
  "a.example/v1": [
    '{{ .Capabilities.APIVersions.Has "a.example/v1" }}',
    '{{ "a.example/v1" | (deepCopy .).Capabilities.Copy.APIVersions.Has }}',
  ],
  allApiVersions: [
    '{{ has "a.example/v1" .Capabilities.APIVersions }}',
    "{{ range .Capabilities.APIVersions }}{{ . }}{{ end }}",
    "{{ toJson (deepCopy .Capabilities) }}",
    "{{ .Capabilities }}",
  ],
  [ALL]: [
    "{{ toYaml . }}",
    '{{ .PathValue "Release.Revision" }}',
    '{{ fail "no" }}',
    '{{ $d := dict }}{{ $_ := set (set $d "a" $d) "b" $d }}{{ deepEqual $d 1 }}',
  ],
};

function formatReads({ reads: { apiVersions, ...flags } }: HelmOutput): string {
  return Object.entries({ ...flags, ...apiVersions }).filter(([, isRead]) => isRead).map(([name]) => name).join(" ");
}

Deno.test("the Helm engine", async (t) => {
  const engines = createEngines();
  using _ = { [Symbol.dispose]: () => engines.close() };
  const render = (texts: Record<string, string | Uint8Array>, job: Partial<HelmJob> = {}): Promise<HelmOutput> => {
    const files = Object.entries({ "Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}", ...texts })
      .map(([path, text]) => ({ path, data: Buffer.from(text) }));
    return engines.helm({ files, releaseName: "a", namespace: "a", values: [], ...job })
      .catch((error) => error instanceof TemplateError ? error.output : Promise.reject(error));
  };

  await t.step("reports what a template has read, and nothing else affects the output", async () => {
    for (const [expected, templates] of Object.entries(CASES)) {
      for (const template of templates) {
        const output = await render({ "templates/a.yaml": template });
        assert.equal(formatReads(output), expected, template);
        const { reads } = output;
        const other = await render({ "templates/a.yaml": template }, {
          revision: reads.revision ? 1 : 7,
          isUpgrade: !reads.isUpgrade,
          moreApiVersions: reads.allApiVersions ? [] : ["b.example/v1"],
        });
        assert.deepEqual(other.manifests, output.manifests, template);
      }
    }
  });

  await t.step("reports the reads of a packaged subchart", async () => {
    for (
      const [template, expected] of [["{{ .Release.Name }}", ""], ["{{ .Release.Revision }}", "revision"]] as const
    ) {
      const files = { "b/Chart.yaml": "{apiVersion: v2, name: b, version: 1.0.0}", "b/templates/a.yaml": template };
      const entries = Object.entries(files).map(([name, body]) => ({ header: { name, size: body.length }, body }));
      assert.equal(formatReads(await render({ "charts/b.tgz": gzipSync(await packTar(entries)) })), expected);
    }
  });

  await t.step("passes no modified values and no outdated defaults to the next render of a chart", async () => {
    const template = '{{ $item := first .Values.list }}{{ $item.a }}{{ $_ := set $item "a" "modified" }}';
    for (const [revision, value] of ["old", "old", "new"].entries()) {
      const files = { "templates/a.yaml": template, "values.yaml": `list: [{a: ${value}}]` };
      assert.equal((await render(files, { revision })).manifests[0]!.text, value);
    }
  });
});
