import type { SourceConfig } from "../../core/config/agent-config.ts";
import { describeSecretUse } from "../../core/config/secret-refs.ts";
import {
  checkForgeApi,
  inferForge,
  isApiOnSourceServer,
} from "../../core/config/values/forge-address.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { AppTokenReader } from "../http/server-secrets.ts";
import { accessOf, type ForgeConnectionOptions, openGitHubApp } from "./connection.ts";
import { GitHubApp } from "./github-app.ts";

/** The token sources of a repository's GitHub App, which is in `githubApp` or in `secretRef`. */
export function openAppLogins(
  { githubApp, caFile }: Pick<SourceConfig, "githubApp" | "caFile">,
  options: ForgeConnectionOptions,
): { readonly githubApp: GitHubApp | undefined; readonly readAppToken: AppTokenReader } {
  return {
    githubApp: githubApp && openGitHubApp(githubApp, options),
    readAppToken: openAppSecret(options, caFile),
  };
}

/**
 * Logs in as the GitHub App of a Secret in Flux's format. A committer may write that Secret, so its API
 * must be on the repository's own server. Source: auth/githubapp/client.go in github.com/fluxcd/pkg.
 */
function openAppSecret(
  options: ForgeConnectionOptions,
  caFile: string | undefined,
): AppTokenReader {
  let last: { readonly key: string; readonly app: GitHubApp } | undefined;
  return async (use, data) => {
    const [numericId, installationId] = ["githubAppID", "githubAppInstallationID"].map(
      (key) => Number(data.get(key)) || undefined,
    );
    const appId = numericId ?? (data.get("githubAppClientID")?.trim() || undefined);
    const [url, pem] = [use.url ?? "", data.get("githubAppPrivateKey")];
    const baseUrl = data.get("githubAppBaseURL")?.trim() || undefined;
    const address = inferForge(url, { forge: "github", api: baseUrl });
    const api = checkForgeApi(address.api ?? "");
    const origin = describeSecretUse(use);
    if (appId === undefined || pem === undefined) {
      const message = `${origin} needs githubAppPrivateKey, and githubAppID or githubAppClientID`;
      throw new SourceError("not-found", message);
    }
    if (!api.ok || !isApiOnSourceServer(url, address)) {
      const message = `${origin} needs a githubAppBaseURL on the server of ${url}`;
      throw new SourceError("forbidden", message);
    }
    const key = JSON.stringify([url, [...data]]);
    if (last?.key !== key) {
      const server = { api: api.value, repository: address.repository ?? "", caFile };
      const { recordCredentials } = options;
      const certificates = {
        origin: new URL(api.value).origin,
        ca: data.get("ca.crt"),
        cert: data.get("tls.crt"),
        key: data.get("tls.key"),
      };
      const app = new GitHubApp({
        ...accessOf(server, options),
        certificates,
        appId,
        installationId,
        privateKey: { pem, origin },
        recordCredentials,
      });
      last = { key, app };
    }
    return last.app.readGitToken();
  };
}
