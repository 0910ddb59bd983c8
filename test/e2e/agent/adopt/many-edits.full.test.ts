import { expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { seededRandom } from "../../../property/simulation/random.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { type ObjectAddress, objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { type GiteaClone, openGiteaClone } from "../../../support/forge/gitea-clone.ts";
import { useGitea } from "../../../support/forge/use-gitea.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { IS_SOAK, suiteSize } from "../../../support/runner/soak.ts";
import { type GiteaStack, openGiteaStack, settle } from "../../../support/stack/gitea-stack.ts";
import { runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import {
  type FieldEdit,
  generateEdits,
  patchOf,
  styledFiles,
} from "../../../support/stack/styled-manifests.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";
import { type MovableClock, movableClock } from "../../../support/time/movable-clock.ts";

const REPORT_INTERVAL_MS = 1_000;
const BATCHES = suiteSize({ sample: 1, soak: 5 });
/** Edits per pull request. One pull request can propose at most 100. */
const EDITS_PER_BATCH = suiteSize({ sample: 20, soak: 60 });
const ENFORCED_EDITS = 40;

interface Fixture extends GiteaStack {
  readonly clock: MovableClock;
  readonly clone: GiteaClone;
}

describeReal("Adopting many live edits through Gitea", () => {
  const gitea = useGitea();

  /** Creates the objects under `enforce`, then restarts the agent in `mode`. */
  async function open(mode: string): Promise<Fixture> {
    const clock = movableClock();
    const enforced = await openGiteaStack(gitea(), { clock, reports: { values: true } });
    const clone = await openGiteaClone(gitea(), enforced.repository);
    await clone.push("main", styledFiles());
    await runPasses(enforced.stack, 3);
    const giteaStack = mode === "enforce" ? enforced : await enforced.reopen([`mode: ${mode}`]);
    await runPasses(giteaStack.stack, 2);
    return { ...giteaStack, clock, clone };
  }

  test(`under observe, merging ${BATCHES * EDITS_PER_BATCH} random edits leaves no drift and causes no write`, {
    timeout: 180_000,
  }, async () => {
    const fixture = await open("observe");
    const { stack } = fixture;
    const mark = await auditMark();
    const allEdits = generateEdits(seededRandom(1), BATCHES * EDITS_PER_BATCH, {
      namespace: stack.namespace,
    });
    expect(allEdits).toHaveLength(BATCHES * EDITS_PER_BATCH);
    for (let batch = 0; batch < BATCHES; batch += 1) {
      const edits = allEdits.slice(batch * EDITS_PER_BATCH, (batch + 1) * EDITS_PER_BATCH);
      const status = await editAndMerge(fixture, edits);
      expect(status.drift.map(({ id, path, action }) => `${id} ${path} ${action}`)).toEqual([]);
    }
    expect(await writesSince(stack, mark)).toEqual([]);
    expect(await fixture.listPullRequests()).toHaveLength(BATCHES);
    await expectClusterMatchesGit(fixture);
    expect(commentsOf(await readFilesFromMain(fixture))).toEqual(commentsOf(styledFiles()));
  });

  test.runIf(IS_SOAK)(
    "under enforce, merging reverted edits writes each object once with the adopted values",
    {
      timeout: 120_000,
    },
    async () => {
      const fixture = await open("enforce");
      const { stack } = fixture;
      const { namespace } = stack;
      const edits = generateEdits(seededRandom(99), ENFORCED_EDITS, {
        namespace,
        isConfigMapsOnly: true,
      });
      await editAndPropose(fixture, edits);
      const mark = await auditMark();
      await merge(fixture);
      await runPasses(stack, 2);
      const writes = await writesSince(stack, mark);
      expect(writes.length).toBeLessThanOrEqual(ENFORCED_EDITS);
      const writtenPaths = writes.map(({ uri }) => uri.split("?")[0]);
      expect(writtenPaths).toEqual([...new Set(writtenPaths)]);
      for (const { target, steps, value } of edits) {
        const live = valueAt(await admin().get(target), ...steps);
        expect(live, `${target.name} ${steps.join(".")}`).toBe(value ?? undefined);
      }
      await expectClusterMatchesGit(fixture);
    },
  );
});

async function editAndMerge(fixture: Fixture, edits: readonly FieldEdit[]): Promise<StackStatus> {
  await editAndPropose(fixture, edits);
  return merge(fixture);
}

/** Makes the edits as kubectl, and waits until a pull request proposes them. */
async function editAndPropose(fixture: Fixture, edits: readonly FieldEdit[]): Promise<void> {
  const { stack, clock } = fixture;
  const byObject = Map.groupBy(edits, ({ target }) => `${target.kind} ${target.name}`);
  const targets: ObjectAddress[] = [];
  await Promise.all(
    [...byObject.values()].map(async (objectEdits) => {
      const [first] = objectEdits;
      if (first === undefined) return;
      const patch = patchOf(await admin().get(first.target), objectEdits);
      if (patch.length === 0) return;
      await admin().patch(first.target, { json: patch }, { fieldManager: "kubectl-edit" });
      targets.push(first.target);
    }),
  );
  // A pass cannot compute a Deployment's drift while its controller keeps writing it.
  await eventually(
    "the controllers have stopped writing the edited objects",
    async () => {
      const before = await Promise.all(targets.map(async (target) => admin().get(target)));
      await untilWatchDelivers(stack, ...targets);
      await stack.pass();
      const after = await Promise.all(targets.map(async (target) => admin().get(target)));
      return isJsonEqual(before, after);
    },
    { timeoutMs: 60_000 },
  );
  await settle(stack);
  clock.move(REPORT_INTERVAL_MS);
  await runPasses(stack, 1);
  await settle(stack);
}

async function merge(fixture: Fixture): Promise<StackStatus> {
  const { stack, ownerClient, repository, clock } = fixture;
  const openPulls = (await fixture.listPullRequests()).filter(({ state }) => state === "open");
  expect(openPulls).toHaveLength(1);
  await ownerClient.merge(repository, openPulls[0]?.number ?? 0);
  clock.move(REPORT_INTERVAL_MS);
  await runPasses(stack, 2);
  await settle(stack);
  return stack.pass();
}

async function readFilesFromMain({ clone }: Fixture): Promise<Readonly<Record<string, string>>> {
  const texts: [string, string][] = [];
  for (const path of Object.keys(styledFiles())) {
    texts.push([path, await clone.git(["show", `main:${path}`])]);
  }
  return Object.fromEntries(texts);
}

/**
 * Checks that the cluster matches Git, using an independent YAML parser. ConfigMaps must have no
 * extra keys.
 */
async function expectClusterMatchesGit(fixture: Fixture): Promise<void> {
  const texts = Object.values(await readFilesFromMain(fixture));
  const manifests = texts
    .flatMap((text) => parseAllDocuments(text))
    .map((document): unknown => document.toJS())
    .filter((each): each is JsonObject => isJsonObject(each));
  expect(manifests.length).toBeGreaterThan(30);
  for (const manifest of manifests) {
    const { namespace } = fixture.stack;
    const live = await admin().get({ ...objectAddressOf(manifest), namespace });
    expect(normalize(live)).toMatchObject(normalize(manifest));
    const keyCount = Object.keys(objectAt(live, "data") ?? {}).length;
    expect(keyCount).toBe(Object.keys(objectAt(manifest, "data") ?? {}).length);
  }
}

/** Removes differences in API version and port order. */
function normalize(original: JsonObject): JsonObject {
  const object = { ...original, apiVersion: "" };
  const ports = listAt(object, "spec", "ports");
  if (ports.length === 0) return object;
  const sorted = ports.toSorted((a, b) => (numberAt(a, "port") ?? 0) - (numberAt(b, "port") ?? 0));
  return { ...object, spec: { ...objectAt(object, "spec"), ports: sorted } };
}

/** The comments that must survive adoption, in order. */
function commentsOf(files: Readonly<Record<string, string>>): readonly string[] {
  return Object.values(files).flatMap(
    (text) =>
      text.match(
        /# (?:its kind|next|brackets|what it is told|until it is busy|Who serves\.|notes)/g,
      ) ?? [],
  );
}
