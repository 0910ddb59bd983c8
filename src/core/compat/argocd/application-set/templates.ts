import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../../model/object/json.ts";
import { canResolveAllFields, type TemplateRequest } from "./go-templates.ts";
import { type Parameters, WholeSetError } from "./parameters.ts";

/** The most text that the templates of one ApplicationSet may produce. */
const OUTPUT_MIB_MAX = 64;

export type GoEngine = (request: TemplateRequest) => Promise<string>;

/** Fills in an ApplicationSet's templates, as Go templates or in the plain `{{name}}` syntax. */
export class Templates {
  readonly #go: { readonly engine: GoEngine; readonly isStrict: boolean } | undefined;
  #outputLength = 0;

  /** @param go Absent for the plain `{{name}}` syntax. */
  constructor(go: { readonly engine: GoEngine; readonly isStrict: boolean } | undefined) {
    this.#go = go;
  }

  get isGo(): boolean {
    return this.#go !== undefined;
  }

  async fillText(text: string, parameters: Parameters): Promise<string> {
    if (!text.includes("{{")) return this.#countAgainstLimit(text);
    if (this.#go === undefined) {
      // The `.*` lets an unclosed tag consume the rest of the text. Otherwise that text would be
      // searched again from each `{{`, which takes quadratic time.
      return text.replaceAll(/\{\{(?:(.*?)\}\}|.*)/gs, (tag, name?: string) =>
        name === undefined ? tag : this.#countAgainstLimit(textAt(parameters, name.trim()) ?? tag),
      );
    }
    return this.#countAgainstLimit(
      await this.#go.engine({ text, parameters, isStrict: this.#go.isStrict }),
    );
  }

  /** Fills in every key and string. Like Argo CD, it drops the keys whose value is null. */
  async fill(object: JsonObject, parameters: Parameters): Promise<JsonObject> {
    const entries = Object.entries(object)
      .filter(([, value]) => value !== null)
      .map(async ([key, value]) =>
        Promise.all([this.fillText(key, parameters), this.#fillValue(value, parameters)]),
      );
    return Object.fromEntries(await Promise.all(entries));
  }

  /**
   * Fills in a generator's `values` as far as `parameters` allow. A missing parameter leaves a
   * plain `{{name}}` tag, or a whole Go template, unchanged.
   */
  async fillResolvable(values: JsonObject, parameters: Parameters): Promise<JsonObject> {
    const fillable = Object.entries(values).filter(
      ([, text]) =>
        typeof text === "string" && (!this.isGo || canResolveAllFields(text, parameters)),
    );
    return { ...values, ...(await this.fill(Object.fromEntries(fillable), parameters)) };
  }

  /** Adds a generator's `values`, which are templates themselves. */
  async addValues(parameters: Parameters, values: JsonObject): Promise<Parameters> {
    if (Object.keys(values).length === 0) return parameters;
    const filled = await this.fill(values, parameters);
    if (this.isGo) return { ...parameters, values: filled };
    const entries = Object.entries(filled).map(([key, value]) => [`values.${key}`, value] as const);
    return { ...parameters, ...Object.fromEntries(entries) };
  }

  async #fillValue(value: Json, parameters: Parameters): Promise<Json> {
    if (typeof value === "string") return this.fillText(value, parameters);
    if (isJsonList(value)) {
      return Promise.all(value.map(async (each) => this.#fillValue(each, parameters)));
    }
    return isJsonObject(value) ? this.fill(value, parameters) : value;
  }

  #countAgainstLimit(text: string): string {
    this.#outputLength += text.length;
    if (this.#outputLength <= OUTPUT_MIB_MAX * 2 ** 20) return text;
    throw new WholeSetError(
      `its templates produce more than ${OUTPUT_MIB_MAX} MiB`,
      "several smaller sets",
    );
  }
}
