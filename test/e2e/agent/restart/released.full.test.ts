import { expect, test } from "vitest";
import { releaseObject } from "../../../../src/agent/apply/release.ts";
import { releaseOptionsOf } from "../../../../src/agent/operations/release/stack.ts";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  deployment,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import {
  contentAnnotationKeys,
  countRollouts,
  openInSync,
  passUntilRolled,
  secret,
  secretConsumer,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import type { TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const WEB = secretConsumer("web", "db");
const DB = secret("db", { a: "one" });

/**
 * The prefixes of the workload's labels and annotations that record which Secret content its pods
 * started with (the baseline).
 */
async function baselineKeyPrefixes(stack: TestStack): Promise<readonly string[]> {
  const live = await admin().get(addressIn(stack.namespace, WEB));
  return ["annotations", "labels"]
    .flatMap((field) => Object.keys(objectAt(live, "metadata", field) ?? {}))
    .map((key) => /^(?:lockstep\.dev\/seen-|source\.lockstep\.dev\/)/.exec(key)?.[0] ?? "")
    .filter((key) => key !== "");
}

/**
 * Opens a stack whose workload was restarted and then released, which removes Lockstep's ownership
 * as `lockstep release` does.
 */
async function openReleased(): Promise<TestStack> {
  const stack = await openInSync([WEB], [DB], {
    config: ["secrets: { window: 0s }"],
    asAdminBecause: "lockstep release runs with the credentials of its user",
  });
  await setData(stack, "db", { a: "two" });
  await passUntilRolled(stack, [WEB], 2);
  expect(await baselineKeyPrefixes(stack)).toEqual(["lockstep.dev/seen-", "source.lockstep.dev/"]);
  const modeOff = { annotations: { "lockstep.dev/mode": "off" } };
  await stack.commit(manifestFiles(withMetadata(WEB, modeOff)));
  await passUntil(stack, "the workload is in mode off", ({ objects }) =>
    objects.every(({ phase }) => phase === "Skipped"),
  );
  const releasedStack = stackToRelease(stack);
  const ref = { id: { ...idOf(WEB), namespace: stack.namespace }, apiVersion: "apps/v1" };
  const options = { ...releasedStack.ports, ...releaseOptionsOf(releasedStack), isDryRun: false };
  expect(await releaseObject(ref, options)).toMatchObject({ outcome: "released" });
  expect(await baselineKeyPrefixes(stack)).toEqual([]);
  await runPasses(stack, 2);
  return stack;
}

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("lockstep release of a workload that was restarted", () => {
  test.each(
    sampleRows(
      [
        { what: "the same content", content: "two" },
        { what: "changed content", content: "three" },
      ],
      ({ content }) => content === "three",
    ),
  )(
    "releasing it and managing it again with $what restarts nothing, but the next change does",
    async ({ content }) => {
      const stack = await openReleased();
      const initialAnnotationKeys = await contentAnnotationKeys(stack, WEB);
      expect([initialAnnotationKeys.length, await countRollouts(stack, WEB)]).toEqual([1, 2]);
      await setData(stack, "db", { a: content });
      await untilWatchDelivers(stack, addressIn(stack.namespace, DB));
      await runPasses(stack, 2);
      await stack.commit(manifestFiles(WEB));
      await passUntil(stack, "the workload is managed again", ({ inSync }) => inSync);
      await runPasses(stack, 4);
      expect(await countRollouts(stack, WEB)).toBe(2);
      expect(await contentAnnotationKeys(stack, WEB)).toEqual(initialAnnotationKeys);
      expect(await baselineKeyPrefixes(stack)).toEqual([
        "lockstep.dev/seen-",
        "source.lockstep.dev/",
      ]);
      await setData(stack, "db", { a: "four" });
      await passUntilRolled(stack, [WEB], 3);
      await runPasses(stack, 3);
      expect(await countRollouts(stack, WEB)).toBe(3);
      expect(await contentAnnotationKeys(stack, WEB)).toEqual(initialAnnotationKeys);
      // Lockstep owns the restart annotation again, and removes it when the workload stops using
      // the Secret.
      await stack.commit(manifestFiles(deployment("web")));
      await passUntilRolled(stack, [WEB], 4);
      expect(await contentAnnotationKeys(stack, WEB)).toEqual([]);
    },
  );
});
