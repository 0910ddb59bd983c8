import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  objectsOf,
  openRenderStack,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";

const PASSWORD = "correct-horse-battery";
const KSOPS = { apiVersion: "viaduct.ai/v1", kind: "ksops", metadata: { name: "secrets" } };

function runs(path: string): object {
  const annotations = { "config.kubernetes.io/function": `exec:\n  path: ${path}\n` };
  return { metadata: { name: "secrets", annotations } };
}

function secret(name: string, fields: object, options: Record<string, string> = {}): string {
  const annotations = Object.fromEntries(
    Object.entries(options).map(([key, value]) => [`kustomize.config.k8s.io/${key}`, value]),
  );
  return stringify({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, annotations },
    ...fields,
  });
}

/** Encrypts the files with a new key, and returns them with the stack's settings for that key. */
async function encrypt(files: Record<string, string>): Promise<{ files: Files; config: object }> {
  const folder = await folderWith(files);
  await runTool("age-keygen", "-o key", folder);
  const recipient = (await runTool("age-keygen", "-y key", folder)).trim();
  const encrypted = await Promise.all(
    Object.keys(files).map(
      async (path) =>
        [path, await runTool("sops", `encrypt --age ${recipient} ${path}`, folder)] as const,
    ),
  );
  const config = { decryption: { ageKeyFile: join(folder, "key") } };
  return { files: Object.fromEntries(encrypted), config };
}

test("builds what kustomize builds from a plugin that prints the decrypted objects", async () => {
  const text = [
    secret("plain", { stringData: { password: PASSWORD, port: "5432" } }),
    secret("hashed", { stringData: { password: PASSWORD } }, { "needs-hash": "true" }),
    secret("merged", { data: { b: "Yg==" }, type: "Opaque" }, { behavior: "merge" }),
    secret("replaced", { stringData: { b: "1" } }, { behavior: "replace", "needs-hash": "true" }),
  ].join("---\n");
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "web" },
    spec: { volumes: ["hashed", "replaced"].map((name) => ({ secret: { secretName: name } })) },
  };
  const common = {
    "base/kustomization.yaml": stringify({
      namePrefix: "base-",
      secretGenerator: ["merged", "replaced"].map((name) => ({ name, literals: ["a=a"] })),
      generatorOptions: { labels: { from: "base" } },
    }),
    "app/kustomization.yaml": stringify({
      namespace: "shop",
      resources: ["../base", "pod.yaml"],
      generators: ["generator.yaml"],
    }),
    "app/pod.yaml": stringify(pod),
  };
  const folder = await folderWith({
    ...common,
    "app/generator.yaml": stringify({ ...KSOPS, ...runs("./print") }),
    "app/print": `#!/bin/sh\nprintf '%s' '${text}'\n`,
  });
  const flags = "--enable-alpha-plugins --enable-exec";
  const expected = objectsOf(await runTool("kustomize", `build ${flags} app`, folder));

  const { files, config } = await encrypt({ "keys/db.yaml": text });
  const generator = stringify({ ...KSOPS, ...runs("ksops"), files: ["../keys/db.yaml"] });
  const result = await renderOnce(
    { ...common, ...files, "app/generator.yaml": generator },
    { config },
  );
  expect(result.errors).toEqual([]);
  expect(result.objects).toEqual(expected);
  expect(result.files[0]?.secrets).toContain(PASSWORD);
  expect(result.accessedPaths).toContain("keys/db.yaml");
});

test("builds the Secrets of secretFrom, again when only the generator changes", async () => {
  const { files, config } = await encrypt({
    "app/db.env": `PASSWORD="${PASSWORD}"\n`,
    "app/token.txt": "a token\n",
  });
  const { render } = await openRenderStack({ config });
  for (const name of ["first", "second"]) {
    const keys = { envs: ["db.env"], files: ["./token.txt"], binaryFiles: ["raw=token.txt"] };
    const generator = stringify({ ...KSOPS, secretFrom: [{ metadata: { name }, ...keys }] });
    const kustomization = stringify({ generators: [generator] });
    expect(await render({ ...files, "app/kustomization.yaml": kustomization })).toMatchObject({
      errors: [],
      objects: [
        {
          metadata: { name },
          stringData: { PASSWORD, "token.txt": "a token\n" },
          data: { raw: btoa("a token\n") },
        },
      ],
    });
  }
});

test("an error of kustomize shows no decrypted value", async () => {
  const { files, config } = await encrypt({
    "app/db.yaml": secret(PASSWORD, {}, { behavior: "merge" }),
  });
  const kustomization = stringify({ generators: [stringify({ ...KSOPS, files: ["db.yaml"] })] });
  const tree = { ...files, "app/kustomization.yaml": kustomization };
  const { errors } = await renderOnce(tree, { config });
  expect(errors).toEqual([expect.stringContaining("the message is hidden")]);
});

test.each([
  [{ files: ["gone.yaml"] }, {}, '"gone.yaml" does not exist'],
  [{ files: ["../../a.yaml"] }, {}, "leaves the repository"],
  [{ files: ["empty.yaml"] }, {}, "holds no valid manifests"],
  [{ file: ["a.yaml"] }, {}, "names no files"],
  [{ files: ["a.yaml"] }, { patches: [] }, "cannot patch them"],
  [{ kind: "other", ...runs("./ksops.sh") }, {}, "plugins disabled"],
])("rejects the generator %j in a folder with %j", async (fields, folderFields, message) => {
  const { errors } = await renderOnce({
    "app/kustomization.yaml": "generators: [../plugins]",
    "app/a.yaml": configMap("a"),
    "app/empty.yaml": "",
    "plugins/kustomization.yaml": stringify({ resources: ["ksops.yaml"], ...folderFields }),
    "plugins/ksops.yaml": stringify({ ...KSOPS, ...fields }),
  });
  expect(errors).toEqual([expect.stringContaining(message)]);
});

test("only a values file that is marked as optional may be missing", async () => {
  const files = { ...chart("app", "web"), "app/a.yaml": "greeting: hi" };
  const optional = { helm: { valuesFiles: ["optional:a.yaml", "optional:b.yaml"] } };
  const { objects } = await renderOnce(files, { config: optional });
  expect(objects).toMatchObject([{ data: { value: "hi" } }]);
  const required = { helm: { valuesFiles: ["optional:a.yaml", "b.yaml"] } };
  const { errors } = await renderOnce(files, { config: required });
  expect(errors).toEqual([expect.stringContaining("does not exist")]);
});
