import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { programPath } from "../../../support/real/programs.ts";
import { GENERATED_SECRET } from "../../recording.ts";
import { type KubeObject, keyOf } from "./objects.ts";

/** A child's objects by key, as Git declares them. */
export type Content = ReadonlyMap<string, KubeObject>;

/** Renders folders of a repository with the real helm, kustomize and sops. */
export class Renderer {
  readonly #repository: string;
  readonly #ageKeyFile: string;
  readonly #contentByTree = new Map<string, Content | undefined>();
  readonly #plaintexts = new Map<string, string>();

  constructor(repository: string, ageKeyFile: string) {
    this.#repository = repository;
    this.#ageKeyFile = ageKeyFile;
  }

  /** Returns `undefined` if the files are invalid. */
  render(tree: string, namespace: string): Content | undefined {
    const id = `${namespace} ${tree}`;
    if (!this.#contentByTree.has(id)) {
      using temporary = mkdtempDisposableSync(join(tmpdir(), "lockstep-judge-"));
      const folder = temporary.path;
      const input = execFileSync("git", ["-C", this.#repository, "archive", tree]);
      execFileSync("tar", ["-x", "-C", folder], { input });
      const objects = this.#renderFolder(folder, namespace)?.map(normalize);
      this.#contentByTree.set(id, objects && new Map(objects.map((each) => [keyOf(each), each])));
    }
    return this.#contentByTree.get(id);
  }

  #renderFolder(folder: string, namespace: string): readonly KubeObject[] | undefined {
    const files = readdirSync(folder).filter((name) => name.endsWith(".yaml"));
    const texts = files.map((name) => this.#decrypt(join(folder, name)));
    if (files.includes("Chart.yaml")) {
      return renderWith(programPath("helm"), ["template", namespace, folder, "-n", namespace]);
    }
    return files.includes("kustomization.yaml")
      ? renderWith(programPath("kustomize"), ["build", folder])
      : parseObjects(texts.join("\n---\n"));
  }

  /** Decrypts the file in place if it is encrypted, and returns its text. */
  #decrypt(file: string): string {
    const text = readFileSync(file, "utf8");
    if (!/^sops:/m.test(text)) return text;
    const plaintext =
      this.#plaintexts.get(text) ??
      execFileSync(programPath("sops"), ["decrypt", file], {
        encoding: "utf8",
        env: { SOPS_AGE_KEY_FILE: this.#ageKeyFile },
      });
    this.#plaintexts.set(text, plaintext);
    writeFileSync(file, plaintext);
    return plaintext;
  }
}

function renderWith(program: string, args: readonly string[]): readonly KubeObject[] | undefined {
  const { error, status, stdout } = spawnSync(program, args, { encoding: "utf8" });
  if (status === null) throw new Error(`${program} did not finish`, { cause: error });
  return status === 0 ? parseObjects(stdout) : undefined;
}

/** Returns `undefined` if the text is not YAML. */
export function parseObjects(text: string): readonly KubeObject[] | undefined {
  const documents = [...parseAllDocuments(text)];
  if (documents.some(({ errors }) => errors.length > 0)) return undefined;
  return documents.flatMap((each) => each.toJS() ?? []);
}

/** Gives a Secret the form in which it is stored, and drops the values that differ in each render. */
function normalize(object: KubeObject): KubeObject {
  if (object.kind !== "Secret") return object;
  const { data, stringData = {}, ...rest } = object;
  if (object.metadata.name === GENERATED_SECRET) return rest;
  const encoded = Object.entries(stringData).map(([key, value]) => [key, btoa(value)]);
  return { ...rest, data: { ...data, ...Object.fromEntries(encoded) } };
}
