import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { denyForbiddenConfigMaps } from "../../../support/cluster/admission-policies.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const DUPLICATE_ENV: JsonObject = deployment("web", {
  pod: {
    containers: [
      {
        name: "web",
        image: "web:1.0.0",
        env: [
          { name: "MODE", value: "fast" },
          { name: "MODE", value: "$(MODE)er" },
        ],
      },
    ],
  },
});

describeReal("Refused manifests", () => {
  test("an environment variable that extends itself is reported with its location, and the commit is not applied", async () => {
    const stack = await openTestStack();
    const goodCommit = await stack.commit(manifestFiles(configMapManifest("a", { mode: "fast" })));
    await stack.sync();
    const mark = await auditMark();
    await stack.commit(manifestFiles(DUPLICATE_ENV, configMapManifest("a", { mode: "slow" })));
    const status = await stack.pass();
    expect(status.problems.map(({ where, what }) => `${where} ${what}`)).toEqual([
      expect.stringMatching(/^deployment-web\.yaml:\d+:\d+ .*env.*MODE/),
    ]);
    expect(status.revision).toBe(goodCommit);
    expect(await writesSince(stack, mark)).toEqual([]);
  });

  test.each(
    sampleRows(
      [
        {
          what: "an unknown field",
          manifest: deployment("web", { spec: { replica: 3 } }),
          expectedMessage: ".spec.replica: field not declared in schema",
        },
        {
          what: "a value of another type",
          manifest: deployment("web", { spec: { replicas: "three" } }),
          expectedMessage: ".spec.replicas: expected numeric",
        },
        {
          what: "a Secret value that is not a string",
          manifest: {
            apiVersion: "v1",
            kind: "Secret",
            metadata: { name: "web" },
            data: { key: 987654321 },
          },
          expectedMessage: "at .data.key",
        },
      ],
      ({ what }) => what !== "a value of another type",
    ),
  )(
    "$what is reported with its path before its tier is written",
    async ({ manifest, expectedMessage }) => {
      const stack = await openTestStack();
      const { namespace, user } = stack;
      const dependent = withMetadata(configMapManifest("next", { a: "1" }), {
        annotations: { "lockstep.dev/after": idIn("", manifest) },
      });
      const mark = await auditMark();
      await stack.commit(
        manifestFiles(manifest, configMapManifest("beside", { a: "1" }), dependent),
      );
      const status = await stack.sync();
      // `refusals` lists the errors of rejected manifests and requests.
      expect(status.refusals.map(({ id, code, message }) => `${id} ${code} ${message}`)).toEqual([
        expect.stringContaining(`${idIn(namespace, manifest)} invalid`),
      ]);
      expect(status.refusals[0]?.message).toContain(expectedMessage);
      expect(JSON.stringify([status, stack.logLines])).not.toContain("987654321");
      const blockers = stack.object(idIn(namespace, dependent))?.blockers ?? [];
      expect(blockers.map(({ to, reason }) => `${to} ${reason}`)).toEqual([
        `${idIn(namespace, manifest)} Refused`,
      ]);
      const sent = (await auditSince(mark, { user: user.name, namespace }))
        .filter(({ verb }) => verb === "patch")
        .map(summarizeEntry);
      const rejectionIndex = sent.findIndex((each) => /web dry-run (?:400|422|500)/.test(each));
      const firstWriteIndex = sent.findIndex((each) => !each.includes("dry-run"));
      expect(rejectionIndex).toBeGreaterThanOrEqual(0);
      expect(sent[firstWriteIndex]).toBe("patch configmaps/beside 201");
      expect(rejectionIndex).toBeLessThan(firstWriteIndex);
      expect(await admin().find(addressIn(namespace, dependent))).toBeUndefined();
    },
  );

  test.each(
    sampleRows(
      [
        {
          rejectedBy: "a policy",
          manifest: configMapManifest("bad", { forbidden: "1" }),
          code: 422,
        },
        {
          rejectedBy: "the schema",
          manifest: { ...configMapManifest("bad", {}), data: { a: { b: "c" } } },
          code: 500,
        },
      ],
      ({ rejectedBy }) => rejectedBy === "a policy",
    ),
  )(
    "an apply that $rejectedBy rejects holds only the object's dependents, and drift is still reverted",
    async ({ manifest, code }) => {
      const stack = await openTestStack({ config: ["apply: { preflight: false }"] });
      const { namespace } = stack;
      const before = configMapManifest("steady", { a: "1" });
      await stack.commit(manifestFiles(before));
      await stack.sync();
      await denyForbiddenConfigMaps(namespace);
      const steady = addressIn(namespace, before);
      await admin().patch(
        steady,
        { merge: { data: { extra: "x" } } },
        { fieldManager: "kubectl-edit" },
      );
      await untilWatchDelivers(stack, steady);

      const dependsOnBad = withMetadata(configMapManifest("on-bad", { a: "1" }), {
        annotations: { "lockstep.dev/after": "ConfigMap/bad" },
      });
      const dependsOnGood = withMetadata(configMapManifest("on-good", { a: "1" }), {
        annotations: { "lockstep.dev/after": "ConfigMap/good" },
      });
      const dependsOnBoth = withMetadata(configMapManifest("on-both", { a: "1" }), {
        annotations: { "lockstep.dev/after": "ConfigMap/on-good, ConfigMap/on-bad" },
      });
      await stack.commit(
        manifestFiles(
          manifest,
          configMapManifest("good", { a: "1" }),
          dependsOnBad,
          dependsOnGood,
          dependsOnBoth,
        ),
      );
      const mark = await auditMark();
      const status = await stack.sync();

      expect(status.refusals.map(({ id }) => id)).toEqual([idIn(namespace, manifest)]);
      expect((await writesSince(stack, mark)).map(summarizeEntry).toSorted()).toEqual([
        `patch configmaps/bad ${code}`,
        "patch configmaps/good 201",
        "patch configmaps/on-good 201",
        // The revert takes two writes: one takes over the added key, and one removes it.
        "patch configmaps/steady 200",
        "patch configmaps/steady 200",
      ]);
      expect((await admin().get(steady))["data"]).toEqual({ a: "1" });
      expect(
        status.drift.map(({ path, manager, action }) => `${path} ${manager} ${action}`),
      ).toEqual(["/data/extra kubectl-edit reverted"]);
      expect(
        stack.object(idIn(namespace, dependsOnBad))?.blockers.map(({ reason }) => reason),
      ).toEqual(["Refused"]);
      expect(stack.object(idIn(namespace, dependsOnBoth))?.phase).toBe("DelayingChanges");

      const quietMark = await auditMark();
      await runPasses(stack, 5);
      expect(await writesSince(stack, quietMark)).toEqual([]);
    },
  );
});
