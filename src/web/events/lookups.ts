import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { dequal } from "dequal";
import { LRUCache } from "lru-cache";
import { Memos } from "../../core/model/base/memoize.ts";
import { findCommits } from "../../core/report/commits/search.ts";
import {
  type CommitTrace,
  type Histories,
  readHistories,
  traceCommit,
} from "../../core/report/commits/trace.ts";
import type { PageDocument } from "../../core/report/page-document.ts";
import { findActionable } from "../access/commit-steps.ts";
import { readFleetAs } from "../access/fleet.ts";
import type { Visit, Visitor } from "../http/route-table.ts";
import { showObject } from "../objects/object-page.ts";
import { type Route, wordsOf } from "../views/route.ts";
import { mayNamePod } from "../views/search.ts";
import type { LiveLookup, ObjectRoute } from "./live-route.ts";

/** How long a request waits for Git. A later result arrives as a live update. */
const WAIT_MS = 5_000;
/** How often an open page looks again if no stack changes. Other clusters' reports cause no event. */
const REPEAT_MS = 15_000;
/** The least time between two loads of an object's page, because each lists Events. */
const OBJECT_PAUSE_MS = 2_000;
const LOOKUPS_MAX = 50;
const POD_STACKS_MAX = 5;

type Load = (visitor: Visitor, memos: Memos) => Promise<LiveLookup>;

/** Adds to a visitor's document what a page needs from Git or from stored revisions, so that the page renders and updates like any other. */
export class PageLookups {
  readonly #open = new LRUCache<string, RepeatedLookup>({ max: LOOKUPS_MAX });
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  async extend(visitor: Visitor, route: Route): Promise<Visitor> {
    const fromGit = loaderOf(route, this.#now);
    if (fromGit === undefined && listDetails(visitor, route).length === 0) return visitor;
    async function load(reader: Visitor, memos: Memos): Promise<LiveLookup> {
      await Promise.all(listDetails(reader, route).map(async (each) => each()));
      if (route.kind === "search") await loadPods(reader, wordsOf(route.query));
      return (await fromGit?.(reader, memos)) ?? {};
    }
    return this.#read([route, visitor.key], () => new RepeatedLookup(visitor, load));
  }

  /** Renders an object's page as its own route does, and again when its stack changes. */
  async followObject({ request, visitor }: Visit, route: ObjectRoute): Promise<Visitor> {
    const [params, query] = [{ stack: route.name }, new URLSearchParams(route.query)];
    // The lookup outlives the request, so it must not keep its credentials.
    const visit = { request: { ...request, headers: {} }, visitor, params, query };
    const load: Load = async () => ({
      objectPage: (await showObject({ ...visit, nowMs: this.#now() })).page,
    });
    const watch = pollStack.bind(undefined, visitor, route.name);
    return this.#read([route, visitor.key], () => new RepeatedLookup(visitor, load, watch));
  }

  async #read(identity: unknown, create: () => RepeatedLookup): Promise<Visitor> {
    const key = JSON.stringify(identity);
    const lookup = this.#open.get(key) ?? create();
    this.#open.set(key, lookup);
    await Promise.race([lookup.refresh(), delay(WAIT_MS, undefined, { ref: false })]);
    return lookup.visitor;
  }
}

function pollStack(visitor: Visitor, name: string, onChange: () => void): () => void {
  let last: unknown;
  const timer = setInterval(() => {
    const stack = visitor.read().stacks.find(({ status }) => status.name === name);
    if (stack !== last) onChange();
    last = stack;
  }, OBJECT_PAUSE_MS).unref();
  return () => clearInterval(timer);
}

/** What a standby must load for a page. An object's dependents, and a commit, may be in any stack. */
function listDetails(visitor: Visitor, route: Route): readonly (() => Promise<void>)[] {
  const needsCommits = route.kind === "commit" || (route.kind === "search" && route.query !== "");
  if (!needsCommits && route.kind !== "stack" && route.kind !== "graph") return [];
  return visitor.read().stacks.flatMap(({ load, status }) => {
    if (load === undefined) return [];
    if (route.kind !== "stack") return async () => load(needsCommits ? "commits" : "revision");
    if (status.name === route.name) return async () => load("objects");
    return route.tab === "graph" ? async () => load("revision") : [];
  });
}

/** A standby has to watch a stack's objects to know its pods, so it tries only a few stacks. */
async function loadPods(visitor: Visitor, words: readonly string[]): Promise<void> {
  const stacks = visitor
    .read()
    .stacks.filter(
      ({ load, status }) => load && status.objects.some((each) => mayNamePod(words, each)),
    );
  await Promise.all(stacks.slice(0, POD_STACKS_MAX).map(async ({ load }) => load?.("objects")));
}

function loaderOf(route: Route, now: () => number): Load | undefined {
  if (route.kind === "fleet") {
    return async (visitor) => ({ fleet: await readFleetAs(visitor, now()) });
  }
  if (route.kind === "commit") {
    return async (visitor, memos) => {
      const trace = conceal(visitor, traceCommit(await readAs(visitor, memos), route.commit));
      return { trace, actionable: await findActionable(visitor, trace) };
    };
  }
  if (route.kind !== "search" || route.query === "") return undefined;
  return async (visitor, memos) => ({
    commits: findCommits(await readAs(visitor, memos), wordsOf(route.query)),
  });
}

async function readAs(visitor: Visitor, memos: Memos): Promise<Histories> {
  const stacks = await readHistories(visitor.read().stacks, memos);
  return { stacks, showsAllCommits: visitor.user === undefined };
}

/** A visitor's copy of a stack has the whole log, whose objects and errors may name hidden stacks. */
function conceal(visitor: Visitor, trace: CommitTrace): CommitTrace {
  if (trace.kind !== "found") return trace;
  const shown = visitor.concealData(
    trace.stacks.map(({ cause, objects, state }) =>
      state === "rejected" ? { cause } : { objects },
    ),
  );
  return { ...trace, stacks: trace.stacks.map((each, index) => ({ ...each, ...shown[index] })) };
}

function withLookup(document: PageDocument, lookup: LiveLookup | undefined): PageDocument {
  return { ...document, lookup };
}

/** The latest result for one visitor and page. It is loaded again only when the page is rendered. */
export class RepeatedLookup {
  readonly visitor: Visitor;
  readonly #load: () => Promise<LiveLookup>;
  readonly #listeners = new Set<() => void>();
  #result: LiveLookup | undefined;
  #isStale = false;
  #running: Promise<unknown> = Promise.resolve();
  #queued: Promise<void> | undefined;

  constructor(visitor: Visitor, load: Load, watch = visitor.watch.bind(visitor)) {
    const memos = new Memos();
    this.#load = async () => load(visitor, memos);
    this.visitor = {
      user: visitor.user,
      key: randomUUID(),
      conceal: (text) => visitor.conceal(text),
      concealData: (data) => visitor.concealData(data),
      may: async (right) => visitor.may(right),
      refresh: async () => visitor.refresh(),
      read: () => {
        // An error is reported to the next request, which waits for its own result.
        if (this.#isStale) this.refresh().catch(() => undefined);
        return memos.call(withLookup, visitor.read(), this.#result);
      },
      watch: (onChange) => this.#watch(watch, onChange),
    };
  }

  /** Resolves with a load that began after the call. Loads do not overlap. */
  async refresh(): Promise<void> {
    this.#isStale = false;
    this.#queued ??= this.#running.then(async () => {
      this.#queued = undefined;
      const result = await this.#load();
      if (dequal(result, this.#result)) return undefined;
      this.#result = result;
      for (const listener of this.#listeners) listener();
      return undefined;
    });
    this.#running = this.#queued.catch(() => undefined);
    return this.#queued;
  }

  #watch(watch: Visitor["watch"], onChange: () => void): () => void {
    const markStale = (): void => {
      this.#isStale = true;
      onChange();
    };
    const stop = watch(markStale);
    const timer = setInterval(markStale, REPEAT_MS).unref();
    this.#listeners.add(onChange);
    return () => {
      stop();
      clearInterval(timer);
      this.#listeners.delete(onChange);
    };
  }
}
