import { resolve } from "node:path";
import { isSshUrl, parseSshAddress } from "../../../core/config/git/address.ts";
import { isLoopback } from "../../../core/config/values/network.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { withoutTrailing } from "../../../core/model/base/text.ts";
import { maskCredentials } from "../../http/credential-mask.ts";

/** Where a repository is: on an HTTPS or SSH server, or in a folder of this machine. */
type RepositoryLocation =
  | { readonly kind: "remote"; readonly url: string }
  | { readonly kind: "folder"; readonly path: string };

/**
 * Parses `source.url`. Folders are relative to `baseFolder`. Plain HTTP is allowed only on
 * loopback.
 *
 * @throws {SourceError} `unsupported` for an invalid URL, a scheme other than HTTP(S) or SSH, or an
 * HTTP(S) URL with credentials, a query or a fragment.
 */
export function parseRepositoryUrl(url: string, baseFolder: string): RepositoryLocation {
  const maskedUrl = maskCredentials(url);
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(url)?.[1]?.toLowerCase();
  if (isSshUrl(url)) {
    if (parseSshAddress(url) !== undefined) return { kind: "remote", url };
    throw new SourceError(
      "unsupported",
      "invalid SSH URL; use git@host:path or ssh://git@host:port/path",
    );
  }
  if (scheme === undefined) return { kind: "folder", path: resolve(baseFolder, url) };
  if (scheme === "https" || scheme === "http") {
    return { kind: "remote", url: parseHttpUrl(url, maskedUrl) };
  }
  throw unsupportedUrlError(
    maskedUrl,
    `${scheme}:// is not supported; use an HTTPS or SSH URL, or a local path`,
  );
}

function parseHttpUrl(rawUrl: string, maskedUrl: string): string {
  if (!URL.canParse(rawUrl)) throw unsupportedUrlError(maskedUrl, "invalid URL");
  const url = new URL(rawUrl);
  // A password that contains a slash parses as a path, so any @ counts as credentials. A real @ in
  // the path must be written as %40.
  if (rawUrl.includes("@")) {
    throw unsupportedUrlError(
      maskedUrl,
      "credentials are not allowed in the URL; use source.username and source.tokenFile",
    );
  }
  if (url.protocol === "http:" && !isLoopback(url.hostname)) {
    throw unsupportedUrlError(maskedUrl, "plain HTTP is only allowed on loopback; use https://");
  }
  if (url.search !== "" || url.hash !== "") {
    throw unsupportedUrlError(maskedUrl, "a repository URL cannot have a query or fragment");
  }
  return withoutTrailing(url.href, "/");
}

function unsupportedUrlError(maskedUrl: string, reason: string): SourceError {
  return new SourceError("unsupported", `${maskedUrl}: ${reason}`);
}
