/** The arguments and variables that the cloud providers' credential plugins need, and nothing that names a file or URL. @module */

export interface KnownPlugin {
  /** The arguments that are not options, joined by spaces. */
  subcommand: string;
  /** The allowed options and the pattern of each value. `null` marks an option without a value. */
  options?: Record<string, RegExp | null>;
  /** The variables that a kubeconfig may set, and the pattern of each value. */
  env?: Record<string, RegExp>;
  /** Patterns of the variables that carry the cloud identity of Convoy's own process. */
  inheritEnv?: string[];
}

/** Regions become part of a host name, and the AWS CLI reads a file for a value that starts with `file://`. */
const NAME = /^\w[\w-]*$/;
const DOTTED_NAME = /^\w[\w.-]*$/;
const ROLE = /^arn:[\w-]+:iam::\d+:role\/[\w+=,.@/-]+$/;
const SECRET = /^[\w.~+/=-]+$/;

const AWS = {
  env: {
    AWS_REGION: NAME,
    AWS_DEFAULT_REGION: NAME,
    AWS_STS_REGIONAL_ENDPOINTS: NAME,
    AWS_PROFILE: DOTTED_NAME,
    AWS_ACCESS_KEY_ID: NAME,
    AWS_SECRET_ACCESS_KEY: SECRET,
    AWS_SESSION_TOKEN: SECRET,
  },
  inheritEnv: ["AWS_*"],
};
const GOOGLE_ENV = ["GOOGLE_*", "CLOUDSDK_*"];
const AZURE_ENV = ["AZURE_*"];

const PLUGINS = new Map<string, KnownPlugin>(Object.entries({
  "aws": {
    ...AWS,
    subcommand: "eks get-token",
    options: {
      "--region": NAME,
      "--cluster-name": NAME,
      "--cluster-id": NAME,
      "--role": ROLE,
      "--role-arn": ROLE,
      "--profile": DOTTED_NAME,
      "--output": /^json$/,
    },
  },
  "aws-iam-authenticator": {
    ...AWS,
    subcommand: "token",
    options: { "-i": DOTTED_NAME, "--cluster-id": DOTTED_NAME, "-r": ROLE, "--role": ROLE, "--region": NAME },
  },
  "gke-gcloud-auth-plugin": {
    subcommand: "",
    options: { "--use_application_default_credentials": null },
    inheritEnv: GOOGLE_ENV,
  },
  "kubelogin": {
    subcommand: "get-token",
    options: {
      ...Object.fromEntries(["--login", "-l"].map((name) => [name, /^(workloadidentity|msi|spn|azurecli)$/])),
      ...Object.fromEntries(["--server-id", "--client-id", "--environment", "-e"].map((name) => [name, NAME])),
      "--tenant-id": DOTTED_NAME,
      "-t": DOTTED_NAME,
      "--client-secret": SECRET,
      "--legacy": null,
    },
    env: {
      AZURE_CLIENT_ID: NAME,
      AZURE_TENANT_ID: DOTTED_NAME,
      AZURE_CLIENT_SECRET: SECRET,
      AAD_SERVICE_PRINCIPAL_CLIENT_ID: NAME,
      AAD_SERVICE_PRINCIPAL_CLIENT_SECRET: SECRET,
    },
    inheritEnv: AZURE_ENV,
  },
  "docker-credential-ecr-login": { subcommand: "get", inheritEnv: AWS.inheritEnv },
  "docker-credential-gcr": { subcommand: "get", inheritEnv: GOOGLE_ENV },
  "docker-credential-gcloud": { subcommand: "get", inheritEnv: GOOGLE_ENV },
  "docker-credential-acr-env": { subcommand: "get", inheritEnv: AZURE_ENV },
}));

/** Returns the defaults for a program's base name. An unknown program takes no arguments or variables. */
export function findKnownPlugin(name: string): KnownPlugin {
  return PLUGINS.get(name) ?? { subcommand: name.startsWith("docker-credential-") ? "get" : "" };
}

/** Reports whether the arguments are the plugin's subcommand with allowed options, in any order. */
export function isTokenCommand({ subcommand, options = {} }: KnownPlugin, args: readonly string[]): boolean {
  const words: string[] = [];
  for (let i = 0; i < args.length; i++) {
    const [, name = args[i]!, inline] = /^(--[^=]+)=(.*)$/s.exec(args[i]!) ?? [];
    if (!Object.hasOwn(options, name)) words.push(args[i]!);
    else if (options[name]?.test(inline ?? args[++i] ?? "") === false) return false;
  }
  return JSON.stringify(words) === JSON.stringify(subcommand.match(/\S+/g) ?? []);
}
