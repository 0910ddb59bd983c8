import { expect, test } from "vitest";
import { stringify } from "yaml";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  CHART,
  CHART_RENDERER,
  SOURCE_WITH_CHARTS,
} from "../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { fluxObject } from "../../../support/stack/flux-objects.ts";
import { childOf } from "../../../support/stack/stack-tree.ts";

const SECRET_REF = { name: "keys", namespace: "flux-system" };
const IDENTITY = { issuer: "https://ci", subject: "team/shop" };
const OUTAGE = new SourceError("unreachable", "the registry is down");

/** Runs a HelmRelease whose OCIRepository has this `verify`. */
async function runRelease(verify: JsonObject, settings: JsonObject = {}) {
  const manager = runFakeManager();
  manager.hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
  const objects = [
    fluxObject("OCIRepository", "db", { url: `${CHART.repository}/db`, verify }),
    fluxObject("HelmRelease", "db", { chartRef: { kind: "OCIRepository", name: "db" } }),
  ];
  const files = { "clusters/prod/db.yaml": objects.map((each) => stringify(each)).join("---\n") };
  const source = { ...SOURCE_WITH_CHARTS, trustedRootFile: "root.json" };
  const agent = await runParent(
    files,
    { source, children: { from: ["flux"] }, ...settings },
    manager,
  );
  const { stacks, children } = agent.registry.children.tree;
  const child = stacks.at(-1);
  return {
    verify: child?.helm.chart?.verify,
    errors: child?.parent?.invalid?.problems.map(({ expected }) => expected) ?? [],
    warnings: children.get("prod")?.warnings?.map(({ what }) => what),
  };
}

test.each<[JsonObject, JsonObject]>([
  [{ secretRef: { name: "keys" }, matchOIDCIdentity: [IDENTITY] }, { secretRef: SECRET_REF }],
  [{ provider: "cosign", matchOIDCIdentity: [IDENTITY] }, { identities: [IDENTITY] }],
  [
    { trustedRootSecretRef: { name: "keys" } },
    { identities: [{ issuer: ".*", subject: ".*" }], secretRef: SECRET_REF },
  ],
])("Flux's verify %j becomes %j", async (fluxVerify, verify) => {
  expect(await runRelease(fluxVerify)).toEqual({ verify, errors: [], warnings: [] });
});

test.each<[string, JsonObject, JsonObject]>([
  ["Notation", { provider: "notation", secretRef: { name: "keys" } }, {}],
  ["an identity without a trusted root", {}, { source: SOURCE_WITH_CHARTS }],
])(
  "%s holds the child; children.accept skips the check with a warning",
  async (_, verify, settings) => {
    expect((await runRelease(verify, settings)).errors).toEqual([
      expect.stringContaining("OCIRepository.spec.verify in children.accept"),
    ]);
    const children = { from: ["flux"], accept: ["OCIRepository.spec.verify"] };
    expect(await runRelease(verify, { ...settings, children })).toEqual({
      verify: undefined,
      errors: [],
      warnings: [expect.stringContaining("OCIRepository flux-system/db is not verified")],
    });
  },
);

test("a child cannot name a file of the agent", () => {
  const chart = { ...CHART, verify: { keysFile: "/etc/passwd" } };
  expect(childOf({}, { helm: { chart } }).errors).toEqual([
    "a child stack cannot set verify.keysFile",
  ]);
});

test("a child shares its parent's artifact only if that passes the child's check", () => {
  const artifact = { url: "oci://registry.example/all" };
  const signed = { ...artifact, verify: { secretRef: SECRET_REF } };
  const shares = [
    [artifact, signed],
    [signed, signed],
    [signed, artifact],
  ].map(([ofParent, own]) => {
    const parent = { source: { artifact: ofParent }, serviceAccount: "team/deployer" };
    return childOf(parent, { source: { artifact: own, path: "db" } }).child.parent?.sharesCommit;
  });
  expect(shares).toEqual([false, true, true]);
});

test.each([
  ["its signer is still trusted", "ours", true],
  ["its signer's key was removed", "other", false],
])(
  "after a restart without the registry, a stored chart runs if %s",
  async (_, trustedLater, runs) => {
    const state = { trusted: "ours", isDown: false };
    const manager = runFakeManager();
    const renderer = {
      ...CHART_RENDERER,
      async prepare(marker, context) {
        if (state.isDown) throw OUTAGE;
        return CHART_RENDERER.prepare(marker, context);
      },
      async verifyChart(_chart, knownSigner) {
        if (!state.isDown || knownSigner === state.trusted) return state.trusted;
        throw new RenderError({ where: "helm.chart", what: "it is not signed", expected: "" });
      },
    };
    manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
    const helm = { chart: { ...CHART, verify: { secretRef: SECRET_REF } }, releaseName: "db" };
    const files = { "clusters/prod/db.yaml": stackDocument("db", { helm }) };
    const agent = await runParent(files, { source: SOURCE_WITH_CHARTS }, manager);
    await agent.clock.advance(30_000);
    expect(agent.has("ConfigMap/shop/db")).toBe(true);
    Object.assign(state, { trusted: trustedLater, isDown: true });
    await agent.restart();
    agent.cluster.remove("ConfigMap/shop/db");
    await agent.clock.advance(30_000);
    expect(agent.has("ConfigMap/shop/db")).toBe(runs);
  },
);
