import type { Random } from "../random.ts";
import {
  type App,
  applyChange,
  type Change,
  type Child,
  SIBLINGS,
  type Sibling,
  SUBJECT,
  type Tree,
} from "./repository.ts";

export type Step =
  | { readonly kind: "commit"; readonly change: Change }
  | { readonly kind: "approve" | "suspend" | "resume" | "rollback"; readonly stack: Child | "prod" }
  /** A rollback of the parent, unless it would undo more than the sibling's release. */
  | { readonly kind: "undo sibling" };

/** One step of the subject, with what happens around it if it has siblings. */
export interface Round {
  /** The agent settles after each of these. */
  readonly before: readonly Step[];
  readonly own: Step;
  /** A change of a sibling in the subject's commit. */
  readonly shared?: Change | undefined;
  /** A commit to a sibling that follows while the agent reacts to the subject's step. */
  readonly next?: Change | undefined;
}

/** The first commit, and what follows it. It does not depend on what the agent does. */
export interface Script {
  readonly first: Tree;
  readonly firstTrailers: readonly string[];
  readonly rounds: readonly Round[];
}

const SUBJECT_PAGES = 3;

/** With this many, the tree stays below the prune limit if the subject loses all its pages. */
const LARGE_PAGES = 5;

const OVERRIDE = `Lockstep-Override-Window: ${SUBJECT}`;

export function drawScript(random: Random): Script {
  return new ScriptWriter(random).write();
}

/** Tracks the tree and the user's orders, so that most steps have an effect. */
class ScriptWriter {
  readonly #random: Random;
  readonly #rounds: Round[] = [];
  /** The stacks that a `resume` may change, once for each order. */
  readonly #held: (Child | "prod")[] = [];
  #tree: Tree;
  /** A release of the suspended subject is no rollout of the parent, which would undo an earlier one instead. */
  #isSuspended = false;

  constructor(random: Random) {
    this.#random = random;
    const app = {
      isDeclared: true,
      release: 0,
      isBroken: false,
      edition: 0,
      fault: "none",
    } as const;
    const policy = random.pick(["plain", "plain", "plain", "manual", "frozen", "guarded"] as const);
    const dbPolicy = random.pick(["plain", "manual", "guarded"] as const);
    const webPages = random.chance(0.6) ? LARGE_PAGES : 0;
    this.#tree = {
      parent: { release: 0, hasTypo: false },
      apps: {
        api: { ...app, policy, pageCount: SUBJECT_PAGES },
        db: { ...app, policy: dbPolicy, pageCount: 0, isDeclared: random.chance(0.7) },
        web: { ...app, policy: "plain", pageCount: webPages },
      },
    };
  }

  write(): Script {
    const first = this.#tree;
    const { policy } = first.apps.api;
    if (policy === "manual") this.#rounds.push({ before: [], own: command("approve", SUBJECT) });
    for (let count = 3 + this.#random.int(2); count > 0; count -= 1) this.#addEpisode();
    return { first, firstTrailers: policy === "frozen" ? [OVERRIDE] : [], rounds: this.#rounds };
  }

  #addEpisode(): void {
    const random = this.#random;
    const { isDeclared, pageCount } = this.#tree.apps.api;
    const roll = random.int(100);
    const held = this.#held.findLast((stack) => stack === SUBJECT || stack === "prod");
    if (!isDeclared) this.#addCommit({ isDeclared: true });
    else if (held !== undefined && random.chance(0.35)) this.#addRound(() => this.#resume(held));
    else if (roll < 20) this.#addCommit(this.#drawRelease());
    else if (roll < 42 && !this.#isSuspended) this.#addParentRollback();
    else if (roll < 57) {
      if (random.chance(0.7)) this.#addCommit(this.#drawRelease());
      this.#addRound(() => this.#hold("rollback", SUBJECT));
    } else if (roll < 65) this.#addRound(() => this.#hold("suspend", SUBJECT));
    else if (roll < 71) this.#addCommit({ isDeclared: false }, random.chance(0.8));
    else if (pageCount < 2) this.#addCommit({ pageCount: SUBJECT_PAGES });
    else {
      const dropped = { pageCount: random.pick([0, pageCount - 2, pageCount - 1]) };
      const release = random.chance(0.5) ? this.#drawRelease() : {};
      this.#addCommit({ ...release, ...dropped }, random.chance(0.2));
      if (dropped.pageCount < pageCount - 1 && random.chance(0.5)) this.#addCommit({}, true);
    }
  }

  #drawRelease(): Partial<App> {
    const { release, edition } = this.#tree.apps.api;
    const declaration = this.#random.chance(0.15) ? { edition: edition + 1 } : {};
    return { release: release + 1, isBroken: this.#random.chance(0.3), ...declaration };
  }

  /** A commit of the subject, which mostly gets the override or approval that it needs. */
  #addCommit(api: Partial<App>, isConfirmed = false): void {
    const { policy } = this.#tree.apps.api;
    const isAllowed = this.#random.chance(0.75);
    const trailers = [
      ...(isConfirmed ? [confirmationOf(SUBJECT)] : []),
      ...(isAllowed && policy === "frozen" ? [OVERRIDE] : []),
    ];
    this.#addRound(() => this.#commit({ api, trailers }));
    if (isAllowed && policy === "manual") this.#addRound(() => command("approve", SUBJECT));
  }

  /** Nothing else comes between the release and the rollback, which would undo that instead. */
  #addParentRollback(): void {
    const { policy } = this.#tree.apps.api;
    const before = this.#drawSiblingSteps();
    const trailers = policy === "frozen" ? [OVERRIDE] : [];
    this.#rounds.push({ before, own: this.#commit({ api: this.#drawRelease(), trailers }) });
    if (policy === "manual") this.#rounds.push({ before: [], own: command("approve", SUBJECT) });
    this.#rounds.push({ before: [], own: this.#hold("rollback", "prod") });
  }

  #addRound(drawOwn: () => Step): void {
    const random = this.#random;
    const before = this.#drawSiblingSteps();
    const own = drawOwn();
    const isShared = own.kind === "commit" && random.chance(0.2);
    const shared = isShared ? this.#track(this.#drawSiblingChange()) : undefined;
    const next = random.chance(0.25) ? this.#track(this.#drawSiblingChange()) : undefined;
    this.#rounds.push({ before, own, shared, next });
  }

  #drawSiblingSteps(): readonly Step[] {
    const count = this.#random.pick([0, 1, 1, 2]);
    return Array.from({ length: count }, () => this.#drawSiblingEpisode()).flat();
  }

  #drawSiblingEpisode(): readonly Step[] {
    const random = this.#random;
    const [roll, name] = [random.int(100), random.pick(SIBLINGS)];
    const { isDeclared, policy } = this.#tree.apps[name];
    if (roll < 60 || !isDeclared) return [this.#commit(this.#drawSiblingChange())];
    if (roll < 74) {
      return [this.#commit(this.#drawSiblingRelease(name)), { kind: "undo sibling" }];
    }
    if (roll < 82) {
      return [this.#commit(this.#drawSiblingRelease(name)), this.#hold("rollback", name)];
    }
    if (this.#held.includes(name)) return [this.#resume(name)];
    return [policy === "manual" ? command("approve", name) : this.#hold("suspend", name)];
  }

  #drawSiblingChange(): Change {
    const random = this.#random;
    const [roll, name] = [random.int(100), random.pick(SIBLINGS)];
    const { parent, apps } = this.#tree;
    const { isDeclared, fault, pageCount } = apps[name];
    if (parent.hasTypo && random.chance(0.3)) return { parent: { hasTypo: false } };
    if (!isDeclared) return { [name]: { isDeclared: true } };
    if (fault !== "none" && random.chance(0.4)) return { [name]: { fault: "none" } };
    if (roll < 45) return this.#drawSiblingRelease(name);
    if (roll < 50) return { parent: { release: parent.release + 1 } };
    if (roll < 60) return { parent: { hasTypo: true } };
    if (roll < 82) return { [name]: { fault: random.pick(FAULTS) } };
    const trailers = random.chance(0.5) ? [confirmationOf(name)] : [];
    if (roll < 90) return { [name]: { isDeclared: false }, trailers };
    return { [name]: { pageCount: pageCount === 0 ? 2 : 0 }, trailers };
  }

  #drawSiblingRelease(name: Sibling): Change {
    const release = this.#tree.apps[name].release + 1;
    return { [name]: { release, isBroken: this.#random.chance(0.35) } };
  }

  #commit(change: Change): Step {
    return { kind: "commit", change: this.#track(change) };
  }

  #track(change: Change): Change {
    this.#tree = applyChange(this.#tree, change);
    return change;
  }

  #hold(kind: "suspend" | "rollback", stack: Child | "prod"): Step {
    this.#held.push(stack);
    this.#isSuspended ||= kind === "suspend" && stack === SUBJECT;
    return command(kind, stack);
  }

  /** The subject can also leave its parent's rollback by itself. */
  #resume(stack: Child | "prod"): Step {
    this.#held.splice(this.#held.lastIndexOf(stack), 1);
    const resumed = stack === "prod" && this.#random.chance(0.3) ? SUBJECT : stack;
    if (resumed === SUBJECT) this.#isSuspended = false;
    return command("resume", resumed);
  }
}

const FAULTS = [
  "invalid manifest",
  "unparsable manifest",
  "rejected declaration",
  "unparsable declaration",
] as const;

function command(kind: Extract<Step, { stack: string }>["kind"], stack: Child | "prod"): Step {
  return { kind, stack };
}

function confirmationOf(stack: Child): string {
  return `Lockstep-Confirm-Prune: ${stack}`;
}
