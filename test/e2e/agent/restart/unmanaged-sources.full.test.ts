import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  configMapManifest,
  deployment,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import {
  create,
  fromSecret,
  passUntilRolled,
  podWithEnv,
  secret,
  setData,
  WATCH_LABEL,
} from "../../../support/plan/restart-fixture.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { strayWrites } from "../../../support/stack/stray-writes.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/** Uses two Secrets and a ConfigMap; one of the Secrets is in Git. */
const WEB = deployment("web", {
  pod: podWithEnv(fromSecret("db"), fromSecret("own"), { configMapRef: { name: "colours" } }),
});

/** Reads the Secret and the ConfigMap that `web` uses and that are not in Git. */
async function readSources({ namespace }: TestStack): Promise<readonly JsonObject[]> {
  const targets = [
    { apiVersion: "v1", kind: "Secret", namespace, name: "db" },
    { apiVersion: "v1", kind: "ConfigMap", namespace, name: "colours" },
  ];
  return Promise.all(targets.map(async (target) => admin().get(target)));
}

/** Creates a Secret with an owner reference, and a ConfigMap with a controller's finalizer. */
async function createUnmanagedSources(stack: TestStack): Promise<void> {
  await create(stack, configMapManifest("owner", {}));
  const owner: ObjectAddress = {
    apiVersion: "v1",
    kind: "ConfigMap",
    namespace: stack.namespace,
    name: "owner",
  };
  const uid = uidOf(await admin().get(owner));
  const { metadata: _, ...db } = secret("db", { a: "one" });
  const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name: "owner", uid }];
  await create(stack, { ...db, metadata: { name: "db", labels: WATCH_LABEL, ownerReferences } });
  const metadata = { labels: WATCH_LABEL, finalizers: ["sea.example/held"] };
  await create(stack, configMapManifest("colours", { sky: "blue" }, metadata));
}

async function addDigestKey({ agentNamespace: namespace }: TestStack, name: string): Promise<void> {
  const keysSecret = { apiVersion: "v1", kind: "Secret", namespace, name: "lockstep-digest-keys" };
  const data = { [name]: randomBytes(32).toString("base64") };
  await admin().patch(keysSecret, { merge: { data } }, { fieldManager: "person" });
}

// The count in `passUntilRolled` includes a workload's first pod template, so 2 means one restart.
describeReal("Secrets and ConfigMaps that are not in Git", () => {
  test.each(sampleRows(["labelled", "all"], (watch) => watch === "labelled"))(
    "restarts leave them completely unchanged (watch: %s)",
    async (watch) => {
      const mark = await auditMark();
      const config = [`secrets: { window: 300ms, watch: ${watch} }`];
      const stack = await openTestStack({ config });
      await createUnmanagedSources(stack);
      const created = await readSources(stack);
      await stack.commit(manifestFiles(WEB, secret("own", { b: "one" })));
      await passUntilRolled(stack, [WEB], 1);
      expect(await readSources(stack)).toEqual(created);
      await setData(stack, "db", { a: "two" });
      const changed = await readSources(stack);
      await passUntilRolled(stack, [WEB], 2);
      await stack.commit(manifestFiles(secret("own", { b: "two" })));
      await passUntilRolled(stack, [WEB], 3);
      await addDigestKey(stack, "k2");
      await runPasses(stack, 3);
      const restartedStack = await openTestStack({ reuseFrom: stack, config });
      await runPasses(restartedStack, 3);

      expect(await readSources(stack)).toEqual(changed);
      // The last argument lists the writes that are expected.
      expect(await strayWrites(stack, mark, ["secrets/own"])).toEqual([]);
      // A control: when no write is expected, the check must find the write to the Secret that is
      // in Git.
      expect(await strayWrites(stack, mark, [])).not.toEqual([]);
    },
  );
});
