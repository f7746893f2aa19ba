import assert from "node:assert/strict";
import { traceValues } from "./branches.ts";

const NAMES = { keys: new Set(["mode"]), parents: new Map([["Values", "mode"], ["db", "mode"]]) };
const SNIPPETS = ["{{ eq . `ha` }}"];
const findInspected = (template: string) => traceValues({ templates: [template], snippets: SNIPPETS }, NAMES).inspected;

Deno.test("a template that compares or parses a replaced value is found", () => {
  const templates = [
    '{{- if eq .Values.db.mode "ha" }}',
    '{{ if .Values.mode | lower | hasPrefix "h" }}',
    '{{ if and .Values.on (ne (index .Values "mode" | lower) "ha") }}',
    '{{ $a := .Values.mode }}{{ $b := upper $a }}{{ range splitList "," $b }}',
    '{{ with .Values.mode }}{{ if contains "a" . }}',
    '{{ define "m" }}{{ .Values.mode }}{{ end }}{{ if .a }}{{ else if eq (include "m" $) "ha" }}{{ end }}',
    '{{ tpl "{{ eq . `ha` }}" .Values.mode }}',
    '{{ range $k, $v := .Values.db }}{{ eq $v "ha" }}{{ end }}',
    '{{ $a := 0 }}{{ range .list }}{{ eq $a "ha" }}{{ $a = $.Values.mode }}{{ end }}',
    '{{ $d := dict }}{{ $_ := set $d "a" .Values.mode }}{{ eq $d.a "ha" }}',
    '{{ $d := dict }}{{ $e := $d }}{{ $_ := set $e "a" .Values.mode }}{{ eq $d.a "ha" }}',
    '{{ $d := dict }}{{ $e := default dict $d }}{{ $_ := merge $d (dict "a" .Values.mode) }}{{ eq (get $e "a") "ha" }}',
    '{{ define "s" }}{{ $e := .d }}{{ $_ := set $e "a" .v }}{{ end }}{{ $d := dict }}' +
    '{{ include "s" (dict "d" $d "v" .Values.mode) }}{{ eq $d.a "ha" }}',
    '{{ $a := .Values.mode }}{{ if .x }}{{ $a = "b" }}{{ end }}{{ eq $a "ha" }}',
    '{{ $a := .Values.mode }}{{ if .x }}{{ $a = "b" }}{{ else }}{{ eq $a "ha" }}{{ end }}',
    '{{ $a := 0 }}{{ if .x }}{{ $a = .Values.mode }}{{ else }}{{ $a = "b" }}{{ end }}{{ eq $a "ha" }}',
    '{{ $a := 0 }}{{ range .x }}{{ $a = $.Values.mode }}{{ break }}{{ $a = 0 }}{{ end }}{{ eq $a "ha" }}',
    "{{ index .Values.sizes .Values.mode }}",
    "{{ if (fromYaml .Values.mode).on }}",
    '{{ .Values.mode | replace "ha" "" }}',
    `{{ ${"(".repeat(50_000)} 1 ${")".repeat(50_000)} }}`,
  ];
  for (const template of templates) assert.equal(findInspected(template), "mode", template);
});

Deno.test("printing a replaced value or testing whether it is set does not depend on its content", () => {
  const templates = [
    '{{ required "set it" .Values.mode | b64enc | quote }}',
    '{{ if ne .Values.mode "" -}}',
    '{{ if and .Values.mode (eq .Values.type "a") }}',
    '{{ if eq .Values.mode.other "a" }}',
    '{{ include (print $.Template.BasePath "/secret.yaml") . | sha256sum }}',
    '{{ define "m" }}{{ eq .a 1 }}{{ .b }}{{ end }}{{ include "m" (dict "a" .Values.db.size "b" .Values.mode) }}',
    "{{ $a := .Values.mode }}{{ if not $a }}{{ $a = randAscii 9 }}{{ $a = shuffle $a }}{{ end }}{{ $a }}",
    "{{/* eq .Values.mode */}} {{ ) ) (",
  ];
  for (const template of templates) assert.equal(findInspected(template), undefined, template);
});
