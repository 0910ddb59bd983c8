import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { SECRET_REF, secretReaderOf } from "../../../support/network/secrets.ts";
import {
  chart,
  type Files,
  folderWith,
  renderOnce,
  runTool,
} from "../../../support/stack/render-stack.ts";
import { childOf } from "../../../support/stack/stack-tree.ts";

const PASSWORD = "correct-horse-battery";
const CART = { namespace: "cart", source: { path: "app" }, allow: { namespaces: ["cart"] } };
const ONLY_DATA = "--encrypted-regex ^stringData$";
const MAC_ONLY = "--mac-only-encrypted --encrypted-regex";

let parentKey: string;
beforeEach(async () => {
  parentKey = await makeKey();
});

async function makeKey(): Promise<string> {
  const folder = await folderWith({});
  await runTool("age-keygen", "-o key", folder);
  return join(folder, "key");
}

function secret(namespace?: string): string {
  const line = namespace === undefined ? "" : `  namespace: ${namespace}\n`;
  return `apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\n${line}stringData:\n  password: ${PASSWORD}\n`;
}

async function encrypt(
  text: string,
  flags = ONLY_DATA,
  { name = "a.yaml", key = parentKey } = {},
): Promise<string> {
  const [, recipient] = /public key: (\w+)/.exec(await readFile(key, "utf8")) ?? [];
  const args = `--encrypt --age ${recipient} ${flags} ${name}`;
  return runTool("sops", args, await folderWith({ [name]: text }));
}

/** Renders the child `cart`, and returns its errors, or else whether it has the password. */
async function render(
  files: Files,
  { spec = {}, decryption = {}, ownKey = "" } = {},
): Promise<string> {
  const parent = { decryption: { ageKeyFile: parentKey, ...decryption } };
  const { errors, files: output } = await renderOnce(files, {
    stack: childOf(parent, { ...CART, ...spec }).child,
    network: { readSecret: secretReaderOf({ login: { "a.agekey": ownKey } }) },
  });
  if (errors.length > 0) return errors.join();
  return output.some(({ secrets }) => secrets?.join().includes(PASSWORD)) ? "decrypted" : "";
}

function movedToCart(file: string): Files {
  return { "app/kustomization.yaml": "namespace: cart\nresources: [a.yaml]", "app/a.yaml": file };
}

test.each([
  ["in the clear", ONLY_DATA],
  ["encrypted", "--encrypted-regex ."],
  ["encrypted, with mac_only_encrypted", `${MAC_ONLY} ^(stringData|namespace)$`],
])("a tenant decrypts a manifest whose namespace is %s only if it is its own", async (_, flags) => {
  expect(await render({ "app/a.yaml": await encrypt(secret("cart"), flags) })).toBe("decrypted");
  expect(await render(movedToCart(await encrypt(secret("payroll"), flags)))).toMatch(
    /^app\/a.yaml: a tenant cannot decrypt this file with an inherited key: .* the stack's own/,
  );
});

test.each([
  ["no namespace", secret()],
  ["a second document of another team", `${secret("cart")}---\n${secret("payroll")}`],
])("a tenant cannot decrypt a file with %s", async (_, text) => {
  expect(await render(movedToCart(await encrypt(text)))).toContain("a tenant cannot decrypt");
});

async function edited(flags: string): Promise<string> {
  return (await encrypt(secret("payroll"), flags)).replace("payroll", "cart");
}

test("an edited namespace is refused, even with ignoreMac or mac_only_encrypted", async () => {
  const decryption = { ignoreMac: true };
  expect(await render(movedToCart(await edited(ONLY_DATA)), { decryption })).toContain("MAC");
  const file = await edited(`${MAC_ONLY} ^stringData$`);
  expect(await render(movedToCart(file))).toContain("it has mac_only_encrypted");
  for (const spelling of ["MAC_only_encrypted", "# \u2028    mac_only_encrypted"]) {
    const hidden = file.replace("mac_only_encrypted", spelling);
    expect(await render(movedToCart(hidden))).toContain("not in the form that sops writes");
  }
});

test.each([
  ["cart-prod", "namespace: cart\n    a: null\n    b: -prod"],
  ["prod-cart", "a: prod-\n    namespace: cart"],
])("the namespace %s cannot be split into parts with the same MAC", async (namespace, parts) => {
  const file = (await encrypt(secret(namespace))).replace(`namespace: ${namespace}`, parts);
  expect(await render(movedToCart(file))).toContain("not encrypted for the stack's own namespace");
});

test("the inputs of generators and charts need the tenant's own key", async () => {
  const text = `password=${PASSWORD}`;
  const generator = "secretGenerator: [{ name: a, files: [a.enc] }]";
  for (const name of ["a.env", "a.bin"]) {
    const input = await encrypt(text, "--encrypted-regex .", { name });
    expect(await render({ "app/kustomization.yaml": generator, "app/a.enc": input })).toContain(
      "it is not a manifest",
    );
  }
  const values = await encrypt(`greeting: ${PASSWORD}`, "--encrypted-regex .");
  expect(await render({ ...chart("app", "words"), "app/values.yaml": values })).toContain(
    "without metadata.namespace",
  );
});

test("a tenant's own key decrypts any file, and does not widen the inherited one", async () => {
  const key = await makeKey();
  const options = {
    spec: { decryption: { secretRef: SECRET_REF } },
    ownKey: await readFile(key, "utf8"),
  };
  async function renderFile(file: string): Promise<string> {
    return render({ "app/a.yaml": file }, options);
  }
  expect(await renderFile(await encrypt(secret(), ONLY_DATA, { key }))).toBe("decrypted");
  expect(await renderFile(await encrypt(secret("cart")))).toBe("decrypted");
  expect(await renderFile(await encrypt(secret("payroll")))).toContain("none of its keys");
});

test("a child with its parent's rights, or with shareWithTenants, decrypts any file", async () => {
  const files = { "app/a.yaml": await encrypt(secret()) };
  expect(await render(files, { spec: { allow: {} } })).toBe("decrypted");
  expect(await render(files, { decryption: { shareWithTenants: true } })).toBe("decrypted");
});
