import assert from "node:assert/strict";
import { findInspectedKey } from "./branches.ts";

const KEYS = new Set(["mode"]);

Deno.test("a template that compares or parses a replaced value is found", () => {
  const templates = [
    '{{- if eq .Values.db.mode "ha" }}',
    '{{ if .Values.mode | lower | hasPrefix "h" }}',
    '{{ if and .Values.on (ne (index .Values "mode" | lower) "ha") }}',
    '{{ $a := .Values.mode }}{{ $b := upper $a }}{{ range splitList "," $b }}',
    '{{ with .Values.mode }}{{ if contains "a" . }}',
  ];
  for (const template of templates) assert.equal(findInspectedKey([template], KEYS), "mode", template);
});

Deno.test("printing a replaced value or testing whether it is set does not depend on its content", () => {
  const templates = [
    '{{ required "set it" .Values.mode | b64enc | quote }}',
    '{{ if ne .Values.mode "" -}}',
    '{{ if and .Values.mode (eq .Values.type "a") }}',
    '{{ if eq .Values.mode.other "a" }}',
    "{{/* eq .Values.mode */}} {{ ) ) (",
  ];
  for (const template of templates) assert.equal(findInspectedKey([template], KEYS), undefined, template);
});
