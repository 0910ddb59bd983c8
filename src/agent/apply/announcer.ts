import { resourceVersionOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { wouldCauseSkew } from "../../core/plan/gates/version-change.ts";
import {
  type Announcement,
  formatAnnouncement,
  type OtherAnnouncements,
  parseAnnouncement,
  type VersionChange,
} from "../../core/plan/model/announcement.ts";
import type { Plan, WriteStep } from "../../core/plan/model/plan.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import { ANNOUNCEMENT_TTL_MS, AnnouncementReader } from "./announcement-reader.ts";
import { type Outcome, SKIPPED } from "./steps.ts";

/** How long a write without an answer may still be stored. The API server gives up after 60 seconds. */
const IN_FLIGHT_MS = 65_000;

/** A step has up to two requests, and both must end before the other stacks ignore its announcement. */
const SEND_WITHIN_MS = ANNOUNCEMENT_TTL_MS - 2 * IN_FLIGHT_MS;

/** No line is added to a longer text. The remaining writes follow in later passes. */
const STORED_LENGTH_MAX = 64_000;

interface Deps {
  readonly state: Pick<StateStore, "current" | "write">;
}

/** A stored announcement of this stack. */
interface Entry {
  readonly id: string;
  /** `unsent` until its write begins, and then the time at which it may be withdrawn. */
  until: "unsent" | number;
}

/**
 * Keeps a raise of a dependent from crossing a downgrade of its target in another stack. Each stack
 * stores its announcement, reads those of the others, reads their objects, and only then writes. So of
 * two such writes, at least one sees the other: as an announcement, or in the object.
 */
export class Announcer {
  readonly others: AnnouncementReader;
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  /** By stored line. */
  readonly #entries = new Map<string, Entry>();
  /** By `keyOf`: the announcements of this pass, and until when their writes may begin. */
  readonly #permits = new Map<string, { readonly entry?: Entry; readonly untilMs: number }>();
  /**
   * Objects whose last announcement led to no write. They are announced again only once every check
   * has passed, so that a lasting hold does not write the state in each pass.
   */
  readonly #announcedInVain = new Set<string>();
  /** The downgrades that wait for announced raises. They stay announced, and the raises give way. */
  readonly #waitingDowngrades = new Set<string>();
  #announcedAtMs = 0;

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
    this.others = new AnnouncementReader(setup);
  }

  /** When announcements are due to be withdrawn. */
  get withdrawalTimesMs(): readonly number[] {
    return [...this.#entries.values()].flatMap(({ until }) => (until === "unsent" ? [] : until));
  }

  beginPass(): void {
    this.others.forget();
    this.#permits.clear();
    this.#waitingDowngrades.clear();
  }

  /**
   * Announces the changes, and reads the announcements of the stacks that they concern.
   * @param isFinal Whether the plan has no more queries.
   * @returns `undefined` if that was done before. Otherwise, the objects must be read and planned again.
   * @throws {ClusterError}
   */
  async exchange(
    changes: readonly VersionChange[],
    isFinal: boolean,
  ): Promise<OtherAnnouncements | undefined> {
    const stacks = this.others.findStacks(changes);
    const own = changes.map(({ announcement }) => announcement);
    if (stacks.size === 0) {
      if (isFinal) for (const each of own) this.#permits.set(keyOf(each), { untilMs: Infinity });
      return undefined;
    }
    const due = own.filter(
      (each) => !this.#permits.has(keyOf(each)) && (isFinal || !this.#announcedInVain.has(each.id)),
    );
    if (due.length > 0) {
      await this.#announce(due);
      this.others.forget();
    }
    if (!(await this.others.read(stacks))) return undefined;
    const { announcements } = this.others;
    for (const each of own) {
      if (waitsOnlyForDependents(each, announcements)) this.#waitingDowngrades.add(each.id);
    }
    return announcements;
  }

  /** Sends a step, unless it lacks an announcement that it needs. */
  async send(step: WriteStep, request: () => Promise<Outcome>): Promise<Outcome> {
    const { clock } = this.#setup.ports;
    const id = objectKey(step.ref.id);
    const { entry, untilMs = 0 } =
      step.versionChange === undefined
        ? { untilMs: Infinity }
        : (this.#permits.get(keyOf(step.versionChange.announcement)) ?? {});
    if (clock.now() >= untilMs) return SKIPPED;
    const earlierEntries = [...this.#entries.values()].filter((each) => each.id === id);
    if (entry !== undefined) entry.until = Infinity;
    const outcome = await request();
    if (entry !== undefined) {
      const isUncertain = outcome.kind === "refused" && outcome.error.code === "unreachable";
      entry.until = isUncertain ? clock.now() + IN_FLIGHT_MS : 0;
      this.#announcedInVain.delete(id);
    }
    if (failsEarlierWrites(step, outcome)) for (const each of earlierEntries) each.until = 0;
    return outcome;
  }

  /** Ends the announcements whose writes were not sent. Only the leader calls it. */
  endPass(plan: Plan | undefined): void {
    this.#followStoredState();
    for (const entry of this.#entries.values()) {
      if (entry.until !== "unsent") continue;
      this.#announcedInVain.add(entry.id);
      if (plan === undefined || !this.#waitingDowngrades.has(entry.id)) entry.until = 0;
    }
    this.others.forget();
    if (plan === undefined || this.#announcedInVain.size === 0) return;
    const active = new Set<string>(plan.active.map(({ ref }) => objectKey(ref.id)));
    for (const id of this.#announcedInVain) if (!active.has(id)) this.#announcedInVain.delete(id);
  }

  /** The stored announcements that have not ended. The next write of the status withdraws the others. */
  textToStore({ announced }: StoredState): string | undefined {
    const nowMs = this.#setup.ports.clock.now();
    const lines = announced?.split("\n").filter((line) => {
      const until = this.#entries.get(line)?.until;
      return typeof until !== "number" || nowMs < until;
    });
    return lines?.join("\n") || undefined;
  }

  /** Takes over the lines of an earlier leader, whose writes may still be under way, and forgets withdrawn ones. */
  #followStoredState(): void {
    const { current } = this.#deps.state;
    if (current === undefined) return;
    const lines = new Set(current.content.announced?.split("\n"));
    for (const line of this.#entries.keys()) if (!lines.has(line)) this.#entries.delete(line);
    const until = this.#setup.ports.clock.now() + IN_FLIGHT_MS;
    for (const line of lines) {
      if (this.#entries.has(line)) continue;
      this.#entries.set(line, { id: parseAnnouncement(line)?.id ?? "", until });
    }
  }

  async #announce(announcements: readonly Announcement[]): Promise<void> {
    const { state } = this.#deps;
    this.#followStoredState();
    const nowMs = this.#setup.ports.clock.now();
    this.#announcedAtMs = Math.max(nowMs, this.#announcedAtMs + 1);
    const added = new Map(
      announcements.map((each) => [formatAnnouncement(each, this.#announcedAtMs), each]),
    );
    let announced = "";
    const isStored = await state.write((newest) => {
      announced = appendLines(this.textToStore(newest) ?? "", added.keys());
      return { announced };
    });
    const storedLines = new Set(isStored ? announced.split("\n") : []);
    for (const [line, announcement] of added) {
      const entry: Entry = { id: announcement.id, until: "unsent" };
      const untilMs = storedLines.has(line) ? nowMs + SEND_WITHIN_MS : 0;
      this.#entries.set(line, entry);
      this.#permits.set(keyOf(announcement), { entry, untilMs });
    }
  }
}

function keyOf(announcement: Announcement): string {
  return JSON.stringify(announcement);
}

function appendLines(text: string, lines: Iterable<string>): string {
  return [...lines]
    .reduce((all, line) => (all.length < STORED_LENGTH_MAX ? `${all}\n${line}` : all), text)
    .trimStart();
}

function waitsOnlyForDependents(own: Announcement, { entries }: OtherAnnouncements): boolean {
  return (
    entries.some((other) => wouldCauseSkew(other, own)) &&
    !entries.some((other) => wouldCauseSkew(own, other))
  );
}

/** Whether the object has a new resourceVersion, so that the precondition of any earlier update fails. */
function failsEarlierWrites({ live }: WriteStep, { object }: Outcome): boolean {
  if (live === undefined || object === undefined) return false;
  return resourceVersionOf(live) !== resourceVersionOf(object);
}
