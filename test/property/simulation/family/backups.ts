import { type JsonObject, listAt, objectAt } from "../../../../src/core/model/object/json.ts";
import { annotationOf, idOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { AGENT_NAMESPACE, copyNamespaceOf, ownerOf, stateKeyOf } from "./cluster.ts";
import { MEMBERS, type Member } from "./history.ts";
import type { FamilyWorld } from "./world.ts";

interface Backup {
  readonly number: number;
  readonly atMs: number;
  readonly objects: readonly JsonObject[];
}

/** Backs up the cluster at any moment, and restores a namespace as Velero does. */
export class Backups {
  readonly #world: FamilyWorld;
  readonly #backups: Backup[] = [];

  constructor(world: FamilyWorld) {
    this.#world = world;
  }

  take(): void {
    const { clock, cluster } = this.#world;
    const number = this.#backups.length;
    this.#world.note(`backup ${number}`);
    this.#backups.push({ number, atMs: clock.now(), objects: [...cluster.objects.values()] });
  }

  /** Restores a member's objects into another namespace. */
  copy(member: Member): void {
    const backup = this.#pick(() => true);
    if (backup !== undefined) this.#restore(backup, member, copyNamespaceOf(member));
  }

  /** The backup has only the present name and kinds of the stack. Others would need steps by hand. */
  restoreInPlace(member: Member): void {
    const { cluster, git } = this.#world;
    const kinds = selectNamespace(cluster.objects.values(), member).map(({ kind }) => kind);
    const name = git.tip.names[member];
    const backup = this.#pick(({ objects }) => {
      const saved = selectNamespace(objects, member);
      return (
        saved.length > 0 &&
        saved.every((each) => ownerOf(each) === name && kinds.includes(each["kind"]))
      );
    });
    const isStaying = git.tip.releases[member].quality !== "removed" && cluster.states().has(name);
    if (backup === undefined || !isStaying) return;
    this.#restore(backup, member, member);
    for (const observer of this.#world.observers) observer.onObjectsRestored?.(member);
  }

  /** Stops the agent, restores its namespace, and starts it. */
  restoreState(): void {
    const world = this.#world;
    const live = selectManaged([...world.cluster.objects.values()]);
    const backup = this.#pick(({ objects }) => needsNoStepsByHand(objects, live));
    if (backup === undefined) return;
    world.reinstall(() => this.#restore(backup, AGENT_NAMESPACE, AGENT_NAMESPACE));
    for (const observer of world.observers) observer.onStateRestored?.(backup.atMs);
  }

  #pick(isUsable: (backup: Backup) => boolean): Backup | undefined {
    const usable = this.#backups.filter(isUsable);
    return usable[this.#world.random.int(usable.length)];
  }

  #restore({ number, objects }: Backup, from: string, to: string): void {
    const world = this.#world;
    world.note(`restore ${from} from backup ${number} into ${to}`);
    for (const live of selectNamespace(world.cluster.objects.values(), to)) {
      world.change(objectKey(idOf(live)), undefined);
    }
    for (const saved of selectNamespace(objects, from)) {
      const restored = recreate(saved, to);
      world.change(objectKey(idOf(restored)), restored);
    }
  }
}

/**
 * Whether a backup has the state of each stack that has objects, and a newer commit on an object shows its
 * age if others have been deleted since. See docs/guides/backup.md.
 */
function needsNoStepsByHand(saved: readonly JsonObject[], live: readonly JsonObject[]): boolean {
  const savedKeys = new Set(saved.map((each) => objectKey(idOf(each))));
  const liveKeys = new Set(live.map((each) => objectKey(idOf(each))));
  if (!live.every((each) => savedKeys.has(stateKeyOf(ownerOf(each) ?? "")))) return false;
  if (selectManaged(saved).every((each) => liveKeys.has(objectKey(idOf(each))))) return true;
  const text = JSON.stringify(saved);
  return live.some((each) => !text.includes(annotationOf(each, "lockstep.dev/revision") ?? ""));
}

function selectManaged(objects: readonly JsonObject[]): readonly JsonObject[] {
  return MEMBERS.flatMap((member) => selectNamespace(objects, member));
}

function selectNamespace(objects: Iterable<JsonObject>, namespace: string): readonly JsonObject[] {
  return [...objects].filter((each) => idOf(each).namespace === namespace);
}

/** The object with a new uid and no status, but with its saved `managedFields`. */
function recreate(saved: JsonObject, namespace: string): JsonObject {
  const metadata = { ...objectAt(saved, "metadata"), namespace };
  const created = applyObject(undefined, { ...saved, metadata }, "velero");
  const managedFields = listAt(saved, "metadata", "managedFields");
  return { ...created, metadata: { ...objectAt(created, "metadata"), managedFields } };
}
