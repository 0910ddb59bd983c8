import pLimit from "p-limit";
import { stringify } from "yaml";
import {
  appliedDigestOf,
  isAnyDigestSensitive,
} from "../../core/manifests/inputs/render-digest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { compareText } from "../../core/model/base/text.ts";
import { type Json, type JsonObject, textAt } from "../../core/model/object/json.ts";
import { idOf, uidOf } from "../../core/model/object/live-object.ts";
import { objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { diffOptions } from "../../core/report/diff/change.ts";
import { maskManifest } from "../../core/report/diff/fields.ts";
import { diffTexts, limitToDeclared } from "../../core/report/diff/manifests.ts";
import {
  groupPods,
  type Inspection,
  type ManifestTexts,
  titleOf,
} from "../../core/report/inspection.ts";
import { listWarnings } from "../../core/rollout/owned/warning-event.ts";
import { terminationMessageOf } from "../../core/rollout/pods/containers.ts";
import { findAllOwnedPods, findOwnedReplicaSets } from "../../core/rollout/pods/owned-pods.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { warningSelection } from "../runtime/selections.ts";
import { openMergedLog } from "./merged-log.ts";

/** The limits on lists of Events for pages, so that visitors cannot slow down the passes. */
const EVENT_LISTS_MAX = { running: 2, waiting: 50 };

/** Inspects a stack's objects in its cache. Only Events and logs cost a request, sent with the stack's rights. */
export class ObjectInspector {
  readonly #eventLists = pLimit(EVENT_LISTS_MAX.running);

  inspect(stack: Reconciler, id: string): Inspection | undefined {
    const objectId = parseObjectId(id);
    if (objectId === undefined) return undefined;
    const { cache, setup, source } = stack;
    const rollout = cache.rollouts?.get(objectKey(objectId));
    function members(): readonly JsonObject[] {
      if (rollout === undefined) return [];
      const pods = findAllOwnedPods(rollout, setup.rules.versionPaths);
      return [
        rollout.object,
        ...findOwnedReplicaSets(rollout),
        ...pods,
        ...(rollout.owned?.objects ?? []),
      ];
    }
    function mask(text: string): string {
      return maskCredentials(source.inputs.secrets.maskValue(text));
    }
    // An image comes from Git, and masking another stack's secret in it would confirm a guess.
    const groups =
      rollout &&
      groupPods(rollout, setup.rules.versionPaths, (text) =>
        maskCredentials(source.inputs.secrets.mask(text)),
      );
    return {
      groups: groups ?? [],
      readWarnings: async () => this.#readWarnings(stack, members()),
      readManifests: () => readManifests(stack, id, rollout?.object),
      readTerminationMessage({ name }, container) {
        const pod = members().find((each) => titleOf(each) === `Pod ${name}`);
        return mask(terminationMessageOf(pod ?? {}, container));
      },
      readLog: (request) => openMergedLog(request, { ...setup.ports, mask }),
    };
  }

  async #readWarnings(
    { setup: { ports, rules }, source }: Reconciler,
    objects: readonly JsonObject[],
  ): ReturnType<Inspection["readWarnings"]> {
    const [object] = objects;
    if (object === undefined) return [];
    if (this.#eventLists.pendingCount >= EVENT_LISTS_MAX.waiting) {
      throw new ClusterError("throttled", "too many pages are reading Events");
    }
    const selection = warningSelection(idOf(object).namespace);
    const events = await this.#eventLists(async () => ports.cluster.list(selection));
    const byUid = Map.groupBy(events, (each) => textAt(each, "involvedObject", "uid") ?? "");
    return [...new Map(objects.map((each) => [uidOf(each), titleOf(each)]))]
      .flatMap(([uid, about]) =>
        listWarnings(byUid.get(uid) ?? [], [rules.manager, ...rules.renamedFrom]).map((each) => ({
          ...source.inputs.secrets.maskMessages(each),
          about,
        })),
      )
      .toSorted((a, b) => compareText(b.at, a.at));
  }
}

/** Without Git's manifest it is unknown which live values are secret, so neither is shown. */
function readManifests(
  { disclosure, source, setup }: Reconciler,
  key: string,
  live: JsonObject | undefined,
): ManifestTexts {
  const manifests = source.desired?.manifests ?? [];
  const manifest = manifests[indexOfKey(manifests, key)];
  if (manifest === undefined) return {};
  const { id, body: wanted, digest, rendering } = manifest;
  const isSensitive = isAnyDigestSensitive(digest, appliedDigestOf(live));
  const generated = rendering?.generated ?? [];
  const options = diffOptions(id, { generated, isSensitive, live, wanted }, []);
  const inGit = JSON.stringify(wanted);
  function maskPasted(text: string): string {
    const isFromGit = inGit.includes(JSON.stringify(text).slice(1, -1));
    // A manifest that is not sensitive may still have a value of `withheldValuesFile`.
    return isFromGit ? source.inputs.secrets.mask(text) : source.inputs.secrets.maskValue(text);
  }
  function mask(object: JsonObject): JsonObject {
    const fromGit = { rule: disclosure.rule, before: undefined, after: wanted };
    return maskManifest(object, { ...options, maskOld: maskPasted, live: fromGit });
  }
  function print(masked: Json | undefined): string {
    const style = { lineWidth: 0, aliasDuplicateObjects: false, sortMapEntries: true };
    return setup.mask.apply(stringify(masked, style));
  }
  const maskedGit = mask(wanted);
  const git = print(maskedGit);
  if (live === undefined) return { git };
  // Masked objects are compared, so that a difference cannot tell anything about a secret.
  const maskedLive = mask(live);
  const diff = diffTexts(print(limitToDeclared(maskedLive, maskedGit)), git);
  return { git, live: print(maskedLive), diff };
}
