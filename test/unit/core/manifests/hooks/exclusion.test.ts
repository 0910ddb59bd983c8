import { expect, it } from "vitest";
import { parseFile } from "../../../../../src/core/manifests/parsing/file.ts";

function parse(annotation: string): ReturnType<typeof parseFile> {
  const text = `apiVersion: batch/v1\nkind: Job\nmetadata:\n  name: wipe\n  annotations:\n    ${annotation}\n`;
  return parseFile({ path: "job.yaml", text });
}

it.each(["helm.sh/hook: test", "helm.sh/hook: test-success", "helm.sh/hook: pre-rollback"])(
  "skips and reports an object with %s",
  (annotation) => {
    const what = `Job wipe is not applied: "${annotation}" is not part of a sync`;
    expect(parse(annotation)).toMatchObject({ value: { manifests: [], warnings: [{ what }] } });
  },
);

it.each([
  "helm.sh/hook: pre-rollback, pre-upgrade",
  "argocd.argoproj.io/hook: Sync",
  "helm.sh/hook: crd-install",
  "helm.sh/hook: pre-delete,post-delete",
  "argocd.argoproj.io/hook: SyncFail",
])("keeps an object with %s", (annotation) => {
  expect(parse(annotation)).toMatchObject({ value: { manifests: [{ id: { name: "wipe" } }] } });
});

it("only warns of an error in a hook that no rollout runs", () => {
  const parsed = parse("helm.sh/hook: pre-delete\n  namespace: a/b");
  const what = expect.stringMatching(/^the hook will not run: metadata.namespace is invalid/);
  expect(parsed).toMatchObject({ value: { manifests: [], warnings: [{ what }] } });
});

it("reports a test Pod without its random name", () => {
  const text =
    "apiVersion: v1\nkind: Pod\nmetadata: { name: x7f2a, annotations: { helm.sh/hook: test } }";
  const what = 'A test Pod is not applied: "helm.sh/hook: test" is not part of a sync';
  expect(parseFile({ path: "pod.yaml", text })).toMatchObject({ value: { warnings: [{ what }] } });
});
