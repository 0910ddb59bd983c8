import { stableBodyOf } from "../../manifests/inputs/generated/generated-fields.ts";
import { scalarStringsOf } from "../../manifests/inputs/secret-values.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { indexOfKey } from "../../manifests/parsing/reassembly.ts";
import { WITHHELD } from "../../model/base/credential-names.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import { memoize, once } from "../../model/base/memoize.ts";
import { isJsonEqual, isJsonList, type Json, textAt } from "../../model/object/json.ts";
import { kindKey, type ObjectId, objectKey } from "../../model/object/object-id.ts";
import type { Drift } from "../drift.ts";
import { formatPath, type PathElement, parsePath } from "../ownership/fields/path.ts";
import { valueIn } from "../ownership/fields/resolution.ts";
import { type Field, isHarmlessField } from "./fields.ts";
import { withholdLines, wordsOf } from "./free-text.ts";

export interface DisclosureSettings {
  /** Set by `reports.values: true`, and for a command that a person runs with their own rights. */
  readonly showsAll?: boolean;
  /** `reports.safeNames`. */
  readonly safeNames?: readonly string[];
  /** The manifests of the synced commit, sorted by key. */
  readonly manifests?: readonly Manifest[];
  /** The variables and Helm values that come from the cluster. A manifest may have them, but Git does not. */
  readonly listLiveInputs?: () => readonly string[];
  /** See `KindFacts.typedFields`. */
  readonly typedFieldsOf?: (id: ObjectId) => readonly string[] | undefined;
}

/** An object, and a path as in `Drift`. */
interface Location {
  readonly id: ObjectId;
  readonly path: string;
}

interface Place extends Field {
  readonly isItem?: boolean;
  /** The name of the list item around the field, such as a variable's. */
  readonly itemName?: string | undefined;
}

interface Walk {
  readonly id: ObjectId;
  readonly isInGit: (word: string) => boolean;
  readonly withheld: Set<string>;
}

type DriftValues = Pick<Drift, "id" | "path" | "desired" | "live">;

/** The values of a drift that may be shown. */
export interface Disclosed extends Omit<DriftValues, "id"> {
  /** The lines and words that were withheld, for a search in messages. Empty if all is shown. */
  readonly withheld: ReadonlySet<string>;
}

const ROOT: Place = { names: [], isOfItem: false };

/** A shorter input occurs in other values by chance. */
const INPUT_LENGTH_MIN = 4;

/** Anything deeper is withheld, so that it cannot overflow the stack. */
const DEPTH_MAX = 100;

/**
 * Decides which live values may leave the cluster, for every output. A value is shown only if its field cannot hold a
 * secret, Git has it already, or it is free text of a harmless shape. Keys are always shown. The masks for recognized
 * secrets apply on top of it.
 */
export class DisclosureRule {
  readonly #settings: DisclosureSettings;
  /** Lazy, because most passes find no drift with free text. */
  readonly #valuesInManifests = once(() => {
    const bodies = (this.#settings.manifests ?? [])
      .filter(({ id, rendering }) => kindKey(id) !== "Secret" && rendering?.isSensitive !== true)
      .map(stableBodyOf);
    return new Set(scalarStringsOf(bodies));
  });
  readonly #liveInputs = once(() =>
    (this.#settings.listLiveInputs?.() ?? [])
      .flatMap((text) => text.split("\n"))
      .filter(({ length }) => length >= INPUT_LENGTH_MIN),
  );

  constructor(settings: DisclosureSettings) {
    this.#settings = settings;
  }

  get showsAll(): boolean {
    return this.#settings.showsAll === true;
  }

  /**
   * A value with `WITHHELD` in place of whatever is not known to be harmless.
   * @param inGit What Git has in its place. Only the words that differ from it are judged.
   */
  show({ id, path }: Location, value: Json, inGit: Json | undefined): Json {
    if (this.#skips(id)) return value;
    const walk = this.#startWalk(id, () => scalarStringsOf(inGit));
    return this.#show(value, (parsePath(path) ?? []).reduce(enter, ROOT), walk);
  }

  /** The path of a set's item has its value. @param inGit What Git has at this path. */
  showPath({ id, path }: Location, inGit?: Json): string {
    if (!path.includes("/[=")) return path;
    return this.showDrift({ id, path, desired: inGit, live: undefined }).path;
  }

  /** Judges Git's side too, because a render may have copied a value from the cluster. */
  readonly showDrift = memoize(({ id, path, desired, live }: DriftValues): Disclosed => {
    if (this.#skips(id)) return { path, desired, live, withheld: new Set() };
    const walk = this.#startWalk(id, () =>
      scalarStringsOf(this.#withoutGenerated({ id, path }, desired))
        .flatMap((text) => text.split("\n"))
        .filter((line) => !this.#hasLiveInput(line)),
    );
    let place = ROOT;
    const elements = (parsePath(path) ?? []).map((element) => {
      place = enter(place, element);
      return element.kind === "value"
        ? { ...element, value: this.#show(element.value, place, walk) }
        : element;
    });
    return {
      path: walk.withheld.size === 0 ? path : formatPath(elements),
      desired: desired && this.#show(desired, place, walk),
      live: live && this.#show(live, place, walk),
      withheld: walk.withheld,
    };
  });

  isHarmless(location: Location, value: Json, inGit?: Json): boolean {
    return isJsonEqual(this.show(location, value, inGit), value);
  }

  /** A Secret needs no judgement, because its masks hide every value. */
  #skips(id: ObjectId): boolean {
    return this.showsAll || kindKey(id) === "Secret";
  }

  /** What a chart generates, such as a password, is in no file. */
  #withoutGenerated({ id, path }: Location, desired: Json | undefined): Json | undefined {
    const { manifests = [] } = this.#settings;
    const manifest = manifests[indexOfKey(manifests, objectKey(id))];
    if (manifest === undefined || !manifest.rendering?.generated.length) return desired;
    return valueIn(stableBodyOf(manifest), parsePath(path) ?? []);
  }

  #hasLiveInput(text: string): boolean {
    return this.#liveInputs().some((input) => text.includes(input));
  }

  #isInGit(value: string): boolean {
    return this.#valuesInManifests().has(value) && !this.#hasLiveInput(value);
  }

  #startWalk(id: ObjectId, textsInGit: () => readonly string[]): Walk {
    const words = once(() => new Set(textsInGit().flatMap(wordsOf)));
    const isInGit = (word: string): boolean => words().has(word) || this.#isInGit(word);
    return { id, isInGit, withheld: new Set() };
  }

  #show(value: Json, place: Place, walk: Walk, depth = 0): Json {
    if (value === null || typeof value === "boolean") return value;
    if (typeof value !== "object") return this.#showScalar(value, place, walk);
    if (depth >= DEPTH_MAX) {
      walk.withheld.add(WITHHELD);
      return WITHHELD;
    }
    if (isJsonList(value)) {
      return value.map((item) =>
        this.#show(item, enterItem(place, textAt(item, "name")), walk, depth + 1),
      );
    }
    const members = Object.entries(value).map(
      ([name, member]) =>
        [name, this.#show(member, enterField(place, name), walk, depth + 1)] as const,
    );
    return Object.fromEntries(members);
  }

  #showScalar(value: string | number, place: Place, walk: Walk): Json {
    const { safeNames = [], typedFieldsOf } = this.#settings;
    const { id, isInGit, withheld } = walk;
    const field = place.names.at(-1) ?? "";
    const name = (field === "value" && place.itemName) || field;
    const text = String(value);
    const isShown =
      isHarmlessField(id, place, value) ||
      typedFieldsOf?.(id)?.includes(place.names.join(".")) === true ||
      safeNames.some((pattern) => matchesGlob(pattern, name)) ||
      this.#isInGit(text);
    if (isShown) return value;
    const shown = withholdLines(text, isInGit, (line, words) => {
      for (const each of [line, ...words]) withheld.add(each);
    });
    return shown === text ? value : shown;
  }
}

/** The rule for a caller that knows no commit and no settings. */
export const WITHOUT_GIT = new DisclosureRule({});

function enter(place: Place, element: PathElement): Place {
  if (element.kind === "field") return enterField(place, element.name);
  const name = element.kind === "key" ? element.keys.get("name") : undefined;
  return enterItem(place, typeof name === "string" ? name : undefined);
}

function enterItem({ names }: Place, itemName: string | undefined): Place {
  return { names, isOfItem: false, isItem: true, itemName };
}

function enterField({ names, isItem = false, itemName }: Place, name: string): Place {
  return { names: [...names, name], isOfItem: isItem, itemName: isItem ? itemName : undefined };
}
