import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import type { GitHttpRequest, GitHttpResponse, HttpClient } from "isomorphic-git";
import type { SshAddress } from "../../../core/config/git/address.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { type RecordingOptions, readKeyFile } from "../../files/secrets.ts";
import type { AddressCheck, PinnedAddress } from "../../http/connections.ts";
import { maskCredentials } from "../../http/credential-mask.ts";
import type { ServerSecrets } from "../../http/server-secrets.ts";
import { parsePrivateKey } from "../keys/private-key.ts";
import { requireProgram, withPrivateFiles } from "../keys/programs.ts";
import { PKT_FLUSH, renderPktLine } from "./pkt-line.ts";
import { SshSession } from "./ssh-session.ts";
import { bodyFrom, bytesOf, type GitTransport, type RequestLimits } from "./transport.ts";

interface SshAccess extends RecordingOptions {
  readonly url: string;
  readonly address: SshAddress;
  /** The private key. If unset, ssh uses the user's own keys and agent. */
  readonly keyFile: string | undefined;
  /** The trusted host keys. If unset, ssh uses the user's and the system's known hosts. */
  readonly knownHostsFile: string | undefined;
  /** The Secrets that the source references. A `secretRef` replaces `keyFile` and `knownHostsFile`. */
  readonly secrets?: ServerSecrets;
  readonly checkAddresses?: AddressCheck;
  readonly workDir: string;
  readonly searchPath: string;
  readonly connectTimeoutMs: number;
  readonly idleTimeoutMs: number;
}

type SshFiles = Readonly<Record<"identity" | "known_hosts", string | undefined>>;

/**
 * The ssh options for every connection. They override ssh_config, so no configuration file can turn
 * the host key check off.
 */
const OPTIONS = [
  "StrictHostKeyChecking=yes",
  "NoHostAuthenticationForLocalhost=no",
  "VerifyHostKeyDNS=no",
  "UpdateHostKeys=no",
  // A shared connection would skip both the host key check and our key.
  "ControlPath=none",
  "BatchMode=yes",
  "PreferredAuthentications=publickey",
  "RequestTTY=no",
  "ForwardAgent=no",
  "ForwardX11=no",
  "ClearAllForwardings=yes",
  "LogLevel=ERROR",
];
// `identity` and `known_hosts` are the files that `#connect` writes to ssh's working folder.
const KEY_OPTIONS = ["IdentityFile=identity", "IdentitiesOnly=yes", "IdentityAgent=none"];
const KNOWN_HOSTS_OPTIONS = ["UserKnownHostsFile=known_hosts", "GlobalKnownHostsFile=/dev/null"];
/**
 * The advertisement of an empty repository. It replaces the lone flush packet of older servers,
 * which isomorphic-git mistakes for protocol version 2.
 */
const EMPTY_ADVERTISEMENT = [renderPktLine(`${"0".repeat(40)} capabilities^{}\0\n`), PKT_FLUSH];

/**
 * Git over the ssh program, one operation at a time. isomorphic-git only makes HTTP requests, but SSH
 * carries the same packets. So a GET starts an ssh session and returns the server's list of refs (the
 * advertisement), and the body of the POST that follows is written to that session.
 *
 * @see https://git-scm.com/docs/pack-protocol#_ssh_transport
 */
export class SshTransport implements GitTransport {
  readonly #access: SshAccess;
  #session: SshSession | undefined;
  #isClosed = false;

  constructor(access: SshAccess) {
    this.#access = access;
  }

  client(requestLimits: RequestLimits): HttpClient {
    return { request: async (request) => await this.#request(request, requestLimits) };
  }

  mask(text: string): string {
    return maskCredentials(text);
  }

  async release(): Promise<void> {
    await this.#session?.end();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#session?.abort("unreachable", "the connection is closed");
    await this.release();
  }

  async #request(request: GitHttpRequest, requestLimits: RequestLimits): Promise<GitHttpResponse> {
    const responseFields = { url: request.url, statusCode: 200, statusMessage: "" };
    if (request.method === "POST") {
      if (this.#session === undefined) {
        throw new Error("a Git request came before the advertisement");
      }
      const chunks = await this.#session.request(await bytesOf(request.body), requestLimits);
      return { ...responseFields, headers: {}, body: bodyFrom(chunks) };
    }
    const service = request.url.endsWith("git-receive-pack")
      ? "git-receive-pack"
      : "git-upload-pack";
    const files = await readFiles(this.#access);
    const options = [
      ...(files.identity === undefined ? [] : KEY_OPTIONS),
      ...(files.known_hosts === undefined ? [] : KNOWN_HOSTS_OPTIONS),
    ];
    const args = [
      ...(await checkedAddressArguments(this.#access)),
      ...options.flatMap((option) => ["-o", option]),
      ...sshArguments(this.#access, service, request.headers?.["Git-Protocol"]),
    ];
    const advertisement = await this.#connect(args, files, requestLimits);
    const chunks =
      advertisement[0]?.equals(PKT_FLUSH) === true ? EMPTY_ADVERTISEMENT : advertisement;
    return {
      ...responseFields,
      headers: { "content-type": `application/x-${service}-advertisement` },
      body: bodyFrom([renderPktLine(`# service=${service}\n`), PKT_FLUSH, ...chunks]),
    };
  }

  /**
   * Starts a session and returns its advertisement. ssh ignores a key file that others can read, as
   * in a Secret volume, so it gets a copy with mode 0600. The copy is deleted after the login.
   */
  async #connect(
    args: readonly string[],
    files: SshFiles,
    requestLimits: RequestLimits,
  ): Promise<readonly Buffer[]> {
    const { url, workDir, searchPath, idleTimeoutMs } = this.#access;
    await this.release();
    const program = await requireProgram("ssh", searchPath);
    return await withPrivateFiles(workDir, files, async (cwd) => {
      if (this.#isClosed) throw new SourceError("unreachable", `${url}: the connection is closed`);
      this.#session = new SshSession({ program, args, cwd, url, idleTimeoutMs });
      return await this.#session.readAdvertisement(requestLimits);
    });
  }
}

/**
 * Makes ssh connect to an address that `checkAddresses` has allowed, without a second DNS lookup. The
 * host key is still looked up by the host's name.
 */
async function checkedAddressArguments({
  address,
  checkAddresses,
}: SshAccess): Promise<readonly string[]> {
  const { host, port = 22 } = address;
  const server = `ssh://${host.includes(":") ? `[${host}]` : host}:${port}`;
  const addresses = await checkAddresses?.(new URL(server), "direct");
  const chosenAddress = addresses && chooseAddress(addresses, networkInterfaces());
  if (chosenAddress === undefined) return [];
  const alias = port === 22 ? host : `[${host}]:${port}`;
  return ["-o", `HostName=${chosenAddress.address}`, "-o", `HostKeyAlias=${alias}`];
}

/** ssh takes a single address. IPv4 comes first, as many clusters have no IPv6 route, unless the machine has only IPv6. */
export function chooseAddress(
  addresses: readonly PinnedAddress[],
  interfaces: NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, "family" | "internal">[]>,
): PinnedAddress | undefined {
  const own = Object.values(interfaces).flatMap((each = []) =>
    each.filter(({ internal }) => !internal),
  );
  const hasOnlyIpv6 = own.length > 0 && own.every(({ family }) => family === "IPv6");
  return addresses.find(({ family }) => family === (hasOnlyIpv6 ? 6 : 4)) ?? addresses[0];
}

function sshArguments(
  access: SshAccess,
  service: string,
  protocol: string | undefined,
): readonly string[] {
  const { user, host, port, path } = access.address;
  const options = [
    ...OPTIONS,
    `ConnectTimeout=${Math.ceil(access.connectTimeoutMs / 1000)}`,
    `SetEnv=GIT_PROTOCOL=${protocol ?? "version=0"}`,
    ...(user === undefined ? [] : [`User=${user}`]),
    ...(port === undefined ? [] : [`Port=${port}`]),
  ];
  // The server passes the command to a shell, so the path is quoted. It is quoted as Git does it,
  // because git-shell and the forges parse that form.
  const command = `${service} '${path.replace(/['!]/g, String.raw`'\$&'`)}'`;
  return [...options.flatMap((option) => ["-o", option]), "--", host, command];
}

async function readFiles({
  secrets,
  keyFile,
  knownHostsFile,
  recordCredentials,
}: SshAccess): Promise<SshFiles> {
  const files = await secrets?.readSshFiles();
  const knownHosts =
    files?.known_hosts ??
    (knownHostsFile &&
      (await readKeyFile(knownHostsFile, "source.knownHostsFile", "host-key-rejected")));
  if (files !== undefined) {
    const identity = checkPrivateKey(files.identity, "identity", "source.secretRef");
    return { identity, known_hosts: knownHosts };
  }
  const setting = "source.sshKeyFile";
  const identity =
    keyFile &&
    checkPrivateKey(await readKeyFile(keyFile, setting, "unauthorized"), keyFile, setting);
  recordCredentials?.([identity ?? ""]);
  return { identity, known_hosts: knownHosts };
}

/** Rejects a public or encrypted key, which ssh would only report as "Permission denied". */
function checkPrivateKey(text: string, keyName: string, setting: string): string {
  const { kind } = parsePrivateKey(text);
  if (kind !== "encrypted" && kind !== "public") return text;
  throw new SourceError(
    "unauthorized",
    `${keyName} ${kind === "public" ? "is a public key" : "has a passphrase"}; ${setting} must be a private key without a passphrase`,
  );
}
