import { KeyObject, webcrypto } from "node:crypto";
import { expect, test } from "vitest";
import { objectAt, textAt } from "../../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../../src/ports/renderer.ts";
import { live } from "../../../../support/agent/child-removal.ts";
import { runParent } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { heldIn, prepareUpgrade, start } from "../../../../support/agent/upgrades.ts";

await import("reflect-metadata");
const x509 = await import("@peculiar/x509");

const MINUTE_MS = 60_000;
const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const MAP = "clusters/prod/map.yaml";
const FILES = {
  "clusters/prod/tls.yaml":
    "{ apiVersion: v1, kind: Secret, metadata: { name: tls }, data: { cert: CERT, key: KEY } }",
  [MAP]: configMapText("map", "1"),
};

function marker(label: string, letter: string): string {
  return `-----BEGIN ${label}-----\n${btoa(`["${letter}"]`)}\n-----END ${label}-----`;
}

/** Runs a chart whose certificate is valid for half an hour. Each render has the same one, as from a cache. */
async function install(files = {}) {
  const manager = runFakeManager();
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: "CN=web",
    notBefore: new Date(manager.clock.now()),
    notAfter: new Date(manager.clock.now() + 30 * MINUTE_MS),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [new x509.BasicConstraintsExtension(false)],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  const pairs = [
    [certificate.toString("pem"), key.trim()],
    ...["q", "z"].map((letter) => [marker("CERTIFICATE", letter), marker("PRIVATE KEY", letter)]),
  ];
  const renderer: Renderer = {
    markers: [],
    prepare: async ({ path, entry }, { source }) => ({
      key: entry.oid,
      async run() {
        const template = Buffer.from(await source.readBytes(entry.oid)).toString();
        const [text = "", ...pinnedTexts] = pairs.map((pair) =>
          template.replace(/CERT|KEY/g, (name) => btoa(pair[name === "CERT" ? 0 : 1])),
        );
        return [{ path, text, hasExternalInputs: true, ...(text !== template && { pinnedTexts }) }];
      },
    }),
  };
  manager.hooks.renderers = [renderer];
  const agent = await runParent({ ...FILES, ...files }, { children: undefined }, manager);
  const first = textAt(live(agent, "Secret/shop/tls"), "data", "cert");
  return {
    agent,
    isRenewed: () => textAt(live(agent, "Secret/shop/tls"), "data", "cert") !== first,
  };
}

test("a renewal restarts the pods that mount the certificate", async () => {
  const spec = {
    containers: [{ name: "web", volumeMounts: [{ name: "tls", mountPath: "/tls" }] }],
    volumes: [{ name: "tls", secret: { secretName: "tls" } }],
  };
  const web = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "web" } };
  const { agent } = await install({
    "clusters/prod/web.yaml": JSON.stringify({ ...web, spec: { template: { spec } } }),
  });
  function template() {
    return objectAt(live(agent, "Deployment.apps/shop/web"), "spec", "template");
  }
  await agent.clock.advance(19 * MINUTE_MS);
  expect(template()).toEqual({ spec });
  await agent.clock.advance(2 * MINUTE_MS);
  expect(template()).toHaveProperty("metadata.annotations");
});

test("a running agent renews a certificate when its last third begins", async () => {
  const { agent, isRenewed } = await install();
  await agent.clock.advance(19 * MINUTE_MS);
  expect(isRenewed()).toBe(false);
  await agent.clock.advance(2 * MINUTE_MS);
  expect(isRenewed()).toBe(true);
  expect(agent.statusOf("prod")).toMatchObject({ inSync: true, drift: [] });
});

test("after an upgrade, a certificate is renewed when it is about to expire, even under a hold", async () => {
  const { agent, isRenewed } = await install();
  await prepareUpgrade(agent, { [MAP]: configMapText("map", "2") }, undefined);
  delete live(agent, "ConfigMap/agents/lockstep-prod").data.renewsSinceMs;
  await agent.clock.advance(22 * MINUTE_MS);
  expect(await start(agent)).toEqual([]);
  await agent.clock.advance(6 * MINUTE_MS);
  expect(isRenewed()).toBe(true);
  expect(heldIn(agent, "prod")).toEqual(["ConfigMap/shop/map"]);
});
