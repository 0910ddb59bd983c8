import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  describeLookup,
  type Lookup,
  type LookupRequest,
} from "../../../core/manifests/render/lookup.ts";
import { compareText } from "../../../core/model/base/text.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { idOfSelection, type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { LookupPort } from "../../../ports/renderer.ts";
import type { LookupReader } from "./lookup-reader.ts";

/** The maximum number of distinct lookups in one revision. */
const LOOKUPS_MAX = 1_000;

export interface LookupOptions {
  readonly reader: Pick<LookupReader, "read" | "isOwn">;
  /** The path that errors point to. */
  readonly where: string;
  /** Whether a denied lookup returns nothing instead of failing. */
  readonly toleratesDenials?: boolean;
  /** Whether to leave out the release's own objects, to reproduce its install. */
  readonly hidesOwnObjects?: boolean;
}

/**
 * The responses to `lookup` in one revision of a release. Each request is sent once, so that every
 * render of the revision has the same output, even after its objects were created.
 */
export class Lookups implements LookupPort {
  readonly id: string;
  readonly #options: LookupOptions;
  readonly #responses: Map<string, Lookup>;
  readonly #runningReads = new Map<string, Promise<Lookup>>();
  /** Requests whose named object was found to be the release's own. They are not repeated. */
  readonly #ownRequests = new Set<string>();

  /** @param seed Distinguishes sets of lookups that start with the same responses. */
  constructor(options: LookupOptions, responses: readonly Lookup[], seed = "") {
    this.#options = options;
    this.#responses = new Map(responses.map((each) => [describeLookup(each), each]));
    this.id = createHash("sha256").update(seed).update(JSON.stringify(responses)).digest("hex");
  }

  get responses(): readonly Lookup[] {
    return [...this.#responses.values()];
  }

  /** Whether any request may return an object that the release does not own. */
  get readsForeignObjects(): boolean {
    return this.responses.some((each) => !this.#isOwnRequest(each));
  }

  isOwn(object: JsonObject): boolean {
    return this.#options.reader.isOwn(object);
  }

  async read(request: LookupRequest): Promise<readonly JsonObject[]> {
    const key = describeLookup(request);
    const earlierResponse = this.#responses.get(key);
    if (earlierResponse !== undefined) return earlierResponse.objects;
    if (this.#responses.size >= LOOKUPS_MAX) {
      const what = `the charts make more than ${LOOKUPS_MAX} different lookups`;
      throw new RenderError({ where: this.#options.where, what, expected: "fewer lookups" });
    }
    const runningRead =
      this.#runningReads.get(key) ??
      this.#readLive(request).finally(() => this.#runningReads.delete(key));
    this.#runningReads.set(key, runningRead);
    const response = this.#hideOwnObjectsIfNeeded(await runningRead);
    this.#responses.set(key, response);
    return response.objects;
  }

  /**
   * Repeats the requests. Returns this object if no response has changed.
   * @param isApplied Whether the revision may have been applied. The earlier responses are then kept for
   * the release's own objects, and for a named object that has disappeared, because it is probably being
   * recreated.
   */
  async refresh(isApplied: boolean): Promise<Lookups> {
    const responses = await Promise.all(
      this.responses.map(async (before) => {
        if (!isApplied) return this.#hideOwnObjectsIfNeeded(await this.#readLive(before));
        return this.#isOwnRequest(before)
          ? before
          : this.#merge(before, await this.#readLive(before));
      }),
    );
    return this.with(responses);
  }

  /**
   * Spares `refresh` the requests for objects that the release has created since, which are watched.
   * Call it only for an applied revision.
   */
  markOwnRequests(findLive: (key: ObjectKey) => JsonObject | undefined): void {
    for (const [description, lookup] of this.#responses) {
      if (lookup.name === "" || lookup.denial !== undefined) continue;
      const live = findLive(objectKey(idOfSelection(lookup)));
      if (live !== undefined && this.isOwn(live)) this.#ownRequests.add(description);
    }
  }

  /** A copy with the given responses, or this object if they are unchanged. */
  with(responses: readonly Lookup[]): Lookups {
    if (isDeepStrictEqual(responses, this.responses)) return this;
    return new Lookups(this.#options, responses);
  }

  /** A copy for renders that are never applied. A denied request finds nothing in it. */
  copyForTrial(): Lookups {
    return new Lookups({ ...this.#options, toleratesDenials: true }, this.responses);
  }

  async #readLive(request: LookupRequest): Promise<Lookup> {
    const { reader, where, toleratesDenials } = this.#options;
    const response = await reader.read(request);
    if (response.denial === undefined || toleratesDenials) return response;
    const problem = { where, what: response.denial, expected: "" };
    throw new RenderError(problem, { isTransient: true });
  }

  #hideOwnObjectsIfNeeded(response: Lookup): Lookup {
    if (this.#options.hidesOwnObjects !== true) return response;
    return { ...response, objects: response.objects.filter((each) => !this.isOwn(each)) };
  }

  #isOwnRequest(lookup: Lookup): boolean {
    return (
      this.#ownRequests.has(describeLookup(lookup)) ||
      (lookup.name !== "" && lookup.objects.some((each) => this.isOwn(each)))
    );
  }

  /**
   * Takes the release's own objects from `before`, and all others from `live`. Returns `before` if
   * a named object has disappeared, or a list is newly denied.
   */
  #merge(before: Lookup, live: Lookup): Lookup {
    const ownKeys = new Set(live.objects.filter((each) => this.isOwn(each)).map(keyOf));
    if (before.name !== "") {
      if (ownKeys.size > 0) this.#ownRequests.add(describeLookup(before));
      const hasDisappeared = live.objects.length < before.objects.length;
      return ownKeys.size > 0 || hasDisappeared ? before : live;
    }
    if (live.denial !== undefined && before.denial === undefined) return before;
    const objects = [
      ...before.objects.filter((each) => this.isOwn(each) || ownKeys.has(keyOf(each))),
      ...live.objects.filter((each) => !ownKeys.has(keyOf(each))),
    ];
    return { ...live, objects: objects.toSorted((a, b) => compareText(keyOf(a), keyOf(b))) };
  }
}

function keyOf(object: JsonObject): string {
  return objectKey(idOf(object));
}
