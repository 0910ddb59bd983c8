import type { KeptField } from "../../core/manifests/inputs/kept/rendered-strings.ts";
import type { ObjectKey } from "../../core/model/object/object-id.ts";
import { parseAuthentic } from "../../core/revisions/codec.ts";

/** The most values that are kept for a rollback after their fields have left the chart. The newest stay. */
const REMOVED_MAX = 200;

type Row = readonly [key: ObjectKey, id: string, field: KeptField];

/**
 * The second copy of a stack's generated values, from which a deleted object is restored. It is saved with the
 * newest revision.
 */
export class KeptValueStore {
  readonly #read: () => Promise<string | undefined>;
  #rows: readonly Row[] = [];
  #rowsByKey: ReadonlyMap<ObjectKey, readonly Row[]> = new Map();
  #text: string | undefined;
  #savedText: string | undefined;
  #isLoaded = false;

  constructor(read: () => Promise<string | undefined>) {
    this.#read = read;
  }

  /** What to save. `undefined` if there are no values. */
  get text(): string | undefined {
    return this.#text;
  }

  get isUnsaved(): boolean {
    return this.#text !== this.#savedText;
  }

  markSaved(text: string | undefined): void {
    this.#savedText = text;
  }

  /** @throws {ClusterError} */
  async load(): Promise<void> {
    if (this.#isLoaded) return;
    const text = await this.#read();
    // Stored values may become readable later, as when the roles are installed again.
    if (text === undefined) return;
    this.#isLoaded = true;
    if (text !== this.#savedText) this.#set(parseAuthentic<readonly Row[]>(text));
    this.#savedText = text;
  }

  of(key: ObjectKey): ReadonlyMap<string, KeptField> {
    return new Map(this.#rowsByKey.get(key)?.map(([, id, field]) => [id, field]));
  }

  /** @param objects The values of all objects that have generated fields. */
  update(objects: readonly (readonly [ObjectKey, ReadonlyMap<string, KeptField>])[]): void {
    const current = new Map(objects);
    const rows = objects.flatMap(([key, fields]) =>
      [...fields].map(([id, field]): Row => [key, id, field]),
    );
    const removed = this.#rows
      .filter(([key, id]) => current.get(key)?.has(id) !== true)
      .map(([key, id, field]): Row => [key, id, { ...field, isRemoved: true }]);
    this.#set([...rows, ...removed.slice(0, REMOVED_MAX)]);
  }

  #set(rows: readonly Row[]): void {
    this.#rows = rows;
    this.#rowsByKey = Map.groupBy(rows, ([key]) => key);
    this.#text = rows.length === 0 ? undefined : JSON.stringify(rows);
  }
}
