import type { AgentSettings } from "#core/config";
import { type ArtifactSettings, defaultArtifactSettings } from "#client/artifact";
import type { TemplateSettings } from "#client/template";

type ClientSettings = NonNullable<AgentSettings["client"]>;

export function templateSettings({ template = {} }: ClientSettings): TemplateSettings {
  return {
    denied: template.function_denylist ?? template.function_blacklist,
    readsAllFiles: template.disable_file_sandbox,
    wait: { minMs: template.wait?.min, maxMs: template.wait?.max },
    waitBounds: { minMs: template.wait_bounds?.min, maxMs: template.wait_bounds?.max },
    queryWaitMs: template.block_query_wait,
  };
}

/** The environment variables that downloads always inherit. They need them to find programs and CA certificates. */
const DOWNLOAD_VARIABLES = ["PATH", "SSL_CERT_FILE", "SSL_CERT_DIR", "NODE_EXTRA_CA_CERTS"];

export function artifactSettings({ artifact = {} }: ClientSettings, isDev: boolean): ArtifactSettings {
  const usual = defaultArtifactSettings;
  const names = [...DOWNLOAD_VARIABLES, ...(artifact.set_environment_variables?.match(/[^\s,]+/g) ?? [])];
  return {
    timeoutsMs: {
      http: artifact.http_read_timeout ?? usual.timeoutsMs.http,
      git: artifact.git_timeout ?? usual.timeoutsMs.git,
      s3: artifact.s3_timeout ?? usual.timeoutsMs.s3,
      gcs: artifact.gcs_timeout ?? usual.timeoutsMs.gcs,
    },
    downloadBytesMax: artifact.http_max_size ?? usual.downloadBytesMax,
    unpackedBytesMax: artifact.decompression_size_limit ?? usual.unpackedBytesMax,
    unpackedFilesMax: artifact.decompression_file_count_limit ?? usual.unpackedFilesMax,
    allowsLoopback: artifact.allow_loopback ?? isDev,
    env: Object.fromEntries(names.map((name) => [name, process.env[name]])),
  };
}
