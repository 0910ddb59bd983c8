import { expect, test } from "vitest";
import { mayCallRandom, pinCalls } from "../../../../../src/adapters/render/build/random-calls.ts";

test.each([
  ["{{randAlpha 8}}", '{{list 8 | include "lockstep.randAlpha"}}'],
  ["{{- 8 | randAlpha -}}", '{{- 8 | list | include "lockstep.randAlpha" -}}'],
  ['{{ bcrypt "a|b)}}" }}', '{{ list "a|b)}}"  | include "lockstep.bcrypt"}}'],
  [
    "{{ $a:=bcrypt (.A | lower) | b64enc }}",
    '{{ $a:=list (.A | lower)  | include "lockstep.bcrypt"| b64enc }}',
  ],
  ["{{ quote uuidv4 }}", '{{ quote (list | include "lockstep.uuidv4") }}'],
])("pins the call in %s", (template, expected) => {
  expect(pinCalls(template)).toBe(expected);
  expect(mayCallRandom(template)).toBe(true);
});

test.each([
  "# for now, the keys and values {{ .A }} are up to date",
  "{{ .now }} {{ $keys := .Values.date }} {{ dateModify .A .B }}",
  '{{ fail "set these values now" }} {{ print `a date` \'"\' }}',
  '{{- /* a "shuffle }} now */ -}}',
])("finds no call in %s", (template) => {
  expect(pinCalls(template)).toBe(template);
  expect(mayCallRandom(template)).toBe(false);
});

test.each([
  String.raw`{"a": "{{ printf \"%s\"\nnow }}"}`,
  "a: '{{ printf ''%s'' now }}'",
  '{{ tpl "{{ now }}" . }}',
  "generator: randAlphaNum",
])("the search finds a call that may reach tpl in %s", (text) => {
  expect(mayCallRandom(text)).toBe(true);
});

test("keys are random unless they are sorted or counted", () => {
  expect(mayCallRandom("{{ keys .Values.a | first }}")).toBe(true);
  expect(mayCallRandom("{{ keys .Values.a | sortAlpha }}")).toBe(false);
  expect(mayCallRandom("{{ keys .Values.a | len }}")).toBe(false);
});

test.each(["{{ ", '{{"', String.raw`{{\"`, "{{/* ", "{{ `", "{{ ("])(
  "takes linear time on many of %s",
  (piece) => {
    const text = `now ${piece.repeat(200_000)} .tpl = tpl`;
    expect(pinCalls(text)).toBe(text);
    expect(mayCallRandom(text)).toBe(false);
  },
);
