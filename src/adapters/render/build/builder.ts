import { mkdir } from "node:fs/promises";
import { basename, join } from "node:path";
import pLimit from "p-limit";
import { findUnencryptedSecrets } from "../../../core/manifests/inputs/secret-fields.ts";
import type { ApiUse } from "../../../core/manifests/render/api-use.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { readProgramVersion } from "../process/identity.ts";
import { BUDGET_VARIABLE, memoryBudgetFor } from "../process/memory-budget.ts";
import {
  type EnvironmentVariables,
  findProgram,
  type Host,
  isolatedVariables,
  LimitError,
  type Program,
  type ProgramResult,
  runProgram,
} from "../process/program.ts";
import { withScratchFolder } from "../process/scratch.ts";
import type { Sops } from "../sops/sops.ts";
import { findHashInputs } from "./hash-inputs.ts";
import { type BuildInputs, type Files, REPOSITORY_FOLDER } from "./inputs.ts";
import { rejectRenderedPointers } from "./lfs.ts";
import { type BuildOutput, type FixedPart, toBuildOutput } from "./output.ts";
import { makePinnedCopies } from "./pinned-copies.ts";
import { searchTemplates, type TemplateFindings } from "./template-search.ts";

/** The limit for one stack. */
const CONCURRENT_BUILDS_MAX = 2;
/** Charts up to this size are small. See `Invocation.isSmall`. */
const SMALL_CHART_BYTES_MAX = 2 * 2 ** 20;
const MESSAGE_LENGTH_MAX = 2_000;
/**
 * A proxy that blocks a program's HTTP requests: port 0 accepts no connection. Remote inputs are
 * downloaded beforehand.
 */
const UNREACHABLE_PROXY = "http://127.0.0.1:0";

interface Build {
  /** The file that the output and errors point to. */
  readonly where: string;
  readonly program: string;
  /** The program's arguments. Paths are relative to the scratch folder. */
  readonly args: readonly string[];
  readonly inputs: BuildInputs;
  /**
   * Whether the build renders Helm templates. If they may call a random function, it also runs on
   * two pinned copies, which show the random parts of the output.
   */
  readonly hasTemplates: boolean;
  /** Lets one process do those three renders, if the chart allows it. */
  readonly combine?: (files: Files) => Promise<CombinedRender | undefined>;
  /** Whether the inputs are an earlier build's output with secrets, as in post-rendering. */
  readonly holdsSecrets?: boolean;
  /** Edits the inputs once they are loaded. */
  readonly editFiles?: ((files: Files) => Promise<Files>) | undefined;
  /** Chooses the settings that depend on its files. */
  readonly adapt?: (files: Files) => Promise<Adaptation>;
  /** Finds the `file:line` that an error message of the program refers to. */
  readonly locate?: (message: string) => string | undefined;
  /**
   * Connects the program to a cluster, if its templates need one.
   *
   * @param hidesSecrets Whether to serve placeholders instead of the data of Secrets.
   */
  readonly connect?: (
    files: Files,
    hidesSecrets: boolean,
  ) => Promise<ClusterConnection | undefined>;
}

export interface Adaptation {
  readonly addedArgs: readonly string[];
  readonly fixedPart?: FixedPart | undefined;
}

/** A build whose output has both the plain render and the pinned ones. */
export interface CombinedRender {
  readonly files: Files;
  /** Whatever it cannot vouch for is `undefined`, and needs a process of its own. */
  split(
    output: Buffer,
  ): { readonly plain: Buffer; readonly pinned: readonly Buffer[] | undefined } | undefined;
}

/** A program's access to a cluster, for the duration of one build. */
export interface ClusterConnection {
  readonly args: readonly string[];
  readonly env: EnvironmentVariables;
  /** The values to mask, from the Secrets that the program has read. */
  readonly secrets: ReadonlySet<string>;
  /** Whether the program has read a Secret that does not belong to the chart's own release. */
  readonly hasForeignSecrets: boolean;
  /**
   * The first error in answering the program's requests. It is reported instead of the program's
   * own, less specific error.
   */
  readonly error: Error | undefined;
  /** The APIs that the program has looked up objects of. See `ApiUse.asked`. */
  readonly askedApis: ReadonlySet<string>;
  /** Whether a pinned copy has called a stand-in for a random function. */
  readonly hasSeenStandIn: boolean;
  close(): Promise<void>;
}

/** A build with its files loaded. */
interface LoadedBuild extends Build, Pick<Adaptation, "fixedPart"> {
  readonly isRandom: boolean;
  /** The files as the program gets them. */
  readonly files: Files;
  readonly hasPlaintext: boolean;
  readonly connection?: ClusterConnection | undefined;
}

interface Runs extends Pick<LoadedBuild, "connection"> {
  /** The plain render, and then the pinned ones. */
  readonly results: readonly ProgramResult[];
}

type RunOnFiles = (files: Files, args?: readonly string[]) => Promise<ProgramResult>;

/** Runs a program on a copy of its inputs, without the agent's environment. */
export class Builder {
  readonly #host: Host;
  readonly #sops: Pick<Sops, "decrypt">;
  readonly #limitBuilds = pLimit(CONCURRENT_BUILDS_MAX);

  constructor(host: Host, sops: Pick<Sops, "decrypt">) {
    this.#host = host;
    this.#sops = sops;
  }

  async find(program: Program, where: string): Promise<string> {
    return findProgram(program, this.#host.variables, where);
  }

  async readVersion(path: string, where: string): Promise<string> {
    return readProgramVersion(path, this.#host, where);
  }

  async build(build: Build): Promise<BuildOutput> {
    return this.#limitBuilds(async () => {
      const { lfsPointers, ...loaded } = await build.inputs.load(this.#sops);
      if (build.editFiles !== undefined) loaded.files = await build.editFiles(loaded.files);
      const files = new Map([...loaded.files, ...loaded.decrypted]);
      const { askedApis, ...adapted } = await adapt(build, files);
      const { results, connection } = await this.#runWithClusterAccess(
        { ...adapted, files, hasPlaintext: loaded.decrypted.size > 0 },
        false,
      );
      if (connection?.error !== undefined) throw connection.error;
      const secretUsage = describeSecrets(loaded, connection);
      const outputs = await this.#outputsOf(adapted, results, secretUsage && loaded.files);
      const file = toBuildOutput(build.where, outputs, adapted.fixedPart);
      rejectRenderedPointers(lfsPointers, (file.fixedText ?? "") + file.text);
      const secrets = secretUsage?.areSecretsGenerated === true ? [] : secretUsage?.secrets;
      return {
        ...file,
        isBuilt: true,
        hasExternalInputs: secretUsage !== undefined || build.hasTemplates,
        ...(file.pinnedTexts && {
          hashInputs: await findHashInputs(files, secrets ?? [], file.text, file.pinnedTexts[0]),
        }),
        ...(askedApis && { apiUse: describeApiUse(askedApis, connection) }),
        ...secretUsage,
      };
    });
  }

  /**
   * @param filesWithoutSecrets Set if secret values went into the build.
   * @throws {RenderError} for the first run that failed.
   */
  async #outputsOf(
    build: Build,
    results: Runs["results"],
    filesWithoutSecrets: Files | undefined,
  ): Promise<readonly Buffer[]> {
    const outputs: Buffer[] = [];
    for (const result of results) {
      if (!result.ok) {
        const mayShowMessage =
          build.holdsSecrets !== true &&
          (filesWithoutSecrets === undefined ||
            (await this.#failsTheSameWithoutSecrets(build, filesWithoutSecrets, result.stderr)));
        throw buildError(build, result.stderr, mayShowMessage);
      }
      outputs.push(result.output);
    }
    return outputs;
  }

  /**
   * Whether the build fails with the same message when it runs without its secrets. If not, the
   * message may quote a secret in a form that masking misses: truncated, escaped or encoded.
   */
  async #failsTheSameWithoutSecrets(build: Build, files: Files, message: string): Promise<boolean> {
    const args = build.args.map((each) =>
      each.startsWith("--set") ? build.inputs.withoutSecrets(each) : each,
    );
    const flags = { hasTemplates: false, hasPlaintext: false, isRandom: false };
    const buildWithoutSecrets = { ...build, ...flags, args, files };
    const [result] = (await this.#runWithClusterAccess(buildWithoutSecrets, true)).results;
    return result?.ok === false && result.stderr === message;
  }

  async #runWithClusterAccess(build: LoadedBuild, hidesSecrets: boolean): Promise<Runs> {
    const { files, isRandom } = build;
    async function connected(run: (build: LoadedBuild) => Promise<Runs["results"]>): Promise<Runs> {
      const connection = await build.connect?.(files, hidesSecrets);
      try {
        return { results: await run({ ...build, connection }), connection };
      } finally {
        await connection?.close();
      }
    }
    return memoryBudgetFor(this.#host.variables[BUDGET_VARIABLE]).buildSlots.run(
      async () => {
        const combined = isRandom && isSmall(build) ? await build.combine?.(files) : undefined;
        const attempt =
          combined && (await connected(async (each) => this.#runCombined(each, combined)));
        // A chart's own error comes from a run of only its files.
        const isFinal = attempt && (attempt.results.length > 0 || attempt.connection?.error);
        return isFinal ? attempt : connected(async (each) => this.#runSeparately(each));
      },
      build.inputs.isDeferrable ? "deferrable" : "normal",
    );
  }

  /** Has no results if the process fails, because a pinned render may be the cause. */
  async #runCombined(build: LoadedBuild, combined: CombinedRender): Promise<Runs["results"]> {
    const result = await this.#inFolder(build, async (run) => run(combined.files)).catch(
      (error: unknown) => {
        // The limits are those of one render.
        if (!(error instanceof LimitError)) throw error;
      },
    );
    const outputs = result?.ok === true ? combined.split(result.output) : undefined;
    if (outputs === undefined) return [];
    const { plain, pinned = [] } = outputs;
    const results = [plain, ...pinned].map((output) => ({ ok: true, output }) as const);
    return pinned.length > 0 ? results : this.#runSeparately(build, results[0]);
  }

  /**
   * Runs the build on its files, and on their pinned copies if it may be random. A copy goes first: if it
   * calls no stand-in, it has printed what the files would, and one run is enough. A call shows on the connection
   * or, without one, as a failure.
   *
   * A chart may reject a pinned value. A second run of its files then replaces the copies. It shows
   * which fields are random, but not which of their parts.
   *
   * @param known The result for its files, if they have already run.
   */
  async #runSeparately(build: LoadedBuild, known?: ProgramResult): Promise<Runs["results"]> {
    const { args, connection, files, fixedPart, isRandom } = build;
    const copies = isRandom ? await makePinnedCopies(files) : undefined;
    const argsToCompare = args.filter((each) => each !== fixedPart?.flag);
    return this.#inFolder(build, async (run) => {
      if (copies === undefined) return [await run(files)];
      const first = await run(connection ? copies.low : copies.failing);
      if (first.ok && connection?.hasSeenStandIn !== true) return [known ?? first];
      const plain = known ?? (await run(files));
      if (!plain.ok) return [plain];
      const low = connection ? first : await run(copies.low, argsToCompare);
      const high = low.ok ? await run(copies.high, argsToCompare) : low;
      return high.ok ? [plain, low, high] : [plain, await run(files, argsToCompare)];
    });
  }

  /** Lends a scratch folder, in which the program runs on one set of files after another. */
  async #inFolder<Result>(
    build: LoadedBuild,
    use: (run: RunOnFiles) => Promise<Result>,
  ): Promise<Result> {
    const { secretScratchParents, scratchParents } = this.#host;
    return withScratchFolder(
      build.hasPlaintext || build.holdsSecrets === true ? secretScratchParents : scratchParents,
      async (folder) => {
        await mkdir(join(folder, "home"));
        let writtenFiles: Files | undefined;
        return use(async (files, args = build.args) => {
          await build.inputs.write(folder, files, writtenFiles);
          writtenFiles = files;
          return this.#run({ ...build, args }, folder);
        });
      },
    );
  }

  async #run(build: LoadedBuild, cwd: string): Promise<ProgramResult> {
    const { program: path, where, connection } = build;
    const args = [...build.args, ...(connection?.args ?? [])];
    const home = join(cwd, "home");
    const env = {
      ...isolatedVariables(home, UNREACHABLE_PROXY),
      // Helm renders in one thread. On further cores, Go's collector costs CPU time and saves no time.
      ...(build.hasTemplates && { GOMAXPROCS: "1" }),
      TZ: "UTC",
      ...connection?.env,
    };
    const invocation = {
      path,
      args,
      cwd,
      env,
      where,
      timeoutMs: this.#host.timeoutMs,
      isSmall: isSmall(build),
    };
    const result = await runProgram({ ...invocation, purpose: "build" }, this.#host);
    return result.ok ? result : { ok: false, stderr: normalizeStderr(result.stderr, cwd) };
  }
}

/** Adds what depends on the build's files. `askedApis` is set if it has templates. */
async function adapt(
  build: Build,
  files: Files,
): Promise<
  Omit<LoadedBuild, "files" | "hasPlaintext"> & Partial<Pick<TemplateFindings, "askedApis">>
> {
  if (!build.hasTemplates) return { ...build, isRandom: false };
  const { mayBeRandom: isRandom, askedApis } = await searchTemplates(files, build.args);
  const { addedArgs = [], fixedPart } = (await build.adapt?.(files)) ?? {};
  return { ...build, args: [...build.args, ...addedArgs], isRandom, fixedPart, askedApis };
}

function describeApiUse(inFiles: readonly string[], connection?: ClusterConnection): ApiUse {
  return { asked: [...new Set([...inFiles, ...(connection?.askedApis ?? [])])].toSorted() };
}

function isSmall({ files, hasTemplates }: LoadedBuild): boolean {
  const bytes = [...files.values()].reduce((sum, { length }) => sum + length, 0);
  return hasTemplates && bytes <= SMALL_CHART_BYTES_MAX;
}

/** Describes the secret values that went into a build. Returns `undefined` if there are none. */
function describeSecrets(
  loaded: { readonly files: Files; readonly decrypted: Files; readonly secrets: readonly string[] },
  connection: ClusterConnection | undefined,
): Pick<RenderedFile, "secrets" | "unencryptedSecrets" | "areSecretsGenerated"> | undefined {
  const secrets = [...loaded.secrets, ...(connection?.secrets ?? [])];
  if (loaded.decrypted.size > 0 || connection?.hasForeignSecrets === true) {
    return {
      secrets,
      unencryptedSecrets: findUnencryptedSecrets(loaded.secrets, [...loaded.files.values()]),
    };
  }
  return secrets.length === 0 ? undefined : { secrets, areSecretsGenerated: true };
}

/** How Helm reports a template's `fail` or `required`, whose message says what the chart needs. */
const TEMPLATE_FAILURE = /^execution error at \(/;

/** How Helm reports a schema that it did not load. 4.3.3 refuses every URL, and earlier ones meet `UNREACHABLE_PROXY`. */
const REMOTE_SCHEMA = /specifications of the schema.*\b(?:Get|failing loading) "https?:\/\//s;

/** Thrown when a chart's values schema refers to a URL, which Helm cannot reach during a build. */
export class RemoteSchemaError extends RenderError {}

/** Go's messages for ENOSPC and EDQUOT. */
const DISK_FULL = /no space left on device|dis[ck] quota exceeded/;

/** Go's YAML parser repeats the name, which may be a password that begins with `*`. */
const UNKNOWN_ANCHOR = /unknown anchor '.*' referenced/;

function buildError(build: Build, message: string, mayShowMessage: boolean): RenderError {
  const name = basename(build.program);
  const shownMessage = mayShowMessage
    ? message
        .replace(UNKNOWN_ANCHOR, "a value begins with *, but names no anchor")
        .slice(-MESSAGE_LENGTH_MAX)
    : "the message is hidden because it may contain secret values";
  const where = build.locate?.(message) ?? build.where;
  if (REMOTE_SCHEMA.test(message)) {
    return new RemoteSchemaError({
      where,
      what: "the chart's values.schema.json refers to a URL that cannot be resolved",
      expected:
        "helm.skipSchemaValidation: true, or install.disableSchemaValidation in a HelmRelease",
    });
  }
  const problem = {
    where,
    what: `${name} failed: ${shownMessage}`,
    expected:
      mayShowMessage && TEMPLATE_FAILURE.test(message)
        ? ""
        : `files that "${name} ${build.args[0]}" accepts`,
  };
  return new RenderError(problem, { isTransient: DISK_FULL.test(message) });
}

/**
 * Reduces stderr to one line that is stable across runs: no warnings, temporary paths, times or
 * process ids.
 */
function normalizeStderr(stderr: string, folder: string): string {
  return stderr
    .slice(Math.max(0, stderr.search(/^error: /im)))
    .replaceAll(`${folder}/${REPOSITORY_FOLDER}/`, "")
    .replaceAll(`${folder}/${REPOSITORY_FOLDER}`, ".")
    .replaceAll(`${folder}/`, "")
    .replace(/: unable to run: '.*|Use --debug flag.*/s, "")
    .replace(/^[EFIW]\d{4} \S+ +\d+ \S+\] (?:"command failed" err=)?|^(?:error: )+/gim, "")
    .replace(/\s+/g, " ")
    .trim();
}
