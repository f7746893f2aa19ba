import assert from "node:assert/strict";
import { PluginAllowlist, type Program } from "./mod.ts";

const CLOUDS = PluginAllowlist.parse(JSON.stringify(
  ["aws", "aws-iam-authenticator", "gke-gcloud-auth-plugin", "kubelogin", "custom"]
    .map((name) => ({ command: `/plugins/${name}`, namespaces: ["fleet"], servers: ["*"] })),
));
const ROLE = "arn:aws:iam::111122223333:role/team/deploy";
const EKS = "aws eks get-token --cluster-name prod";

function authorize(line: string, env = {}, list = CLOUDS, namespace = "fleet", server = "https://k.test"): Program {
  const [command, ...args] = line.split(" ");
  return list.authorize({ command: command!, args, env, namespace, server: new URL(server) });
}

Deno.test("the allowlist accepts the kubeconfigs that the tools of EKS, GKE and AKS write", () => {
  const id = "6dae42f8-4368-4678-94ff-3960e28e3630";
  const cases: [string, Record<string, string>?][] = [
    [`aws --region eu-west-1 eks get-token --cluster-name prod --output json --role ${ROLE}`, { AWS_PROFILE: "a.b" }],
    [`aws eks get-token --output json --cluster-name=prod --role-arn ${ROLE}`],
    [`aws-iam-authenticator token -i prod -r ${ROLE}`, { AWS_STS_REGIONAL_ENDPOINTS: "regional" }],
    ["gke-gcloud-auth-plugin"],
    ["gke-gcloud-auth-plugin --use_application_default_credentials"],
    [`kubelogin get-token --login workloadidentity --server-id ${id}`],
    [`kubelogin get-token -l spn --environment AzurePublicCloud --server-id ${id} --client-secret ~a.b_c --legacy`],
  ];
  for (const [line, env] of cases) {
    const { command, args } = authorize(line, env);
    assert.equal([command, ...args].join(" "), `/plugins/${line}`);
  }
});

Deno.test("the allowlist runs its own executable, whatever directory the kubeconfig names", () => {
  assert.equal(authorize(`/tmp/other/${EKS}`).command, "/plugins/aws");
});

Deno.test("the allowlist rejects other programs, subcommands, files, URLs and variables", () => {
  assert.throws(() => authorize("cp a b"), /"cp" is not allowed in namespace fleet; .* --credential-plugins$/);
  assert.throws(() => authorize(EKS, {}, CLOUDS, "team"), /"aws" is not allowed in namespace team/);
  for (
    const line of [
      "aws s3 cp a b",
      "aws",
      `${EKS} s3`,
      `${EKS} --endpoint-url https://other.test`,
      `${EKS} --debug`,
      `${EKS} --region other.test/`,
      `${EKS} --region`,
      `${EKS} constructor`,
      "aws eks get-token --cluster-name file:///token",
      "aws eks get-token --cluster-name=file:///token",
      "aws-iam-authenticator token -i prod -c /config",
      "gke-gcloud-auth-plugin --log_file=/a",
      "kubelogin get-token --federated-token-file /token",
      "kubelogin get-token --authority-host https://other.test",
      "custom a",
      "custom ",
    ]
  ) assert.throws(() => authorize(line), /is not allowed with these arguments; /, line);
  for (const name of ["PATH", "HOME", "LD_PRELOAD", "PYTHONPATH", "AWS_CONFIG_FILE", "HTTPS_PROXY", "toString"]) {
    assert.throws(() => authorize(EKS, { [name]: "a" }), new RegExp(`not allowed with the variable "${name}"`));
  }
  assert.throws(() => authorize(EKS, { AWS_REGION: "other.test/" }), /not allowed with this value of "AWS_REGION"/);
});

Deno.test("an entry can tie a namespace to its servers, arguments and variables", () => {
  const list = PluginAllowlist.parse(`
- {command: aws, namespaces: [a-*], servers: ["*.a.test:443"], args: [--role, "${ROLE}", "*"]}
- {command: aws, namespaces: [a-1], servers: ["B.test:6443"], args: [], env: {TEAM: a-*}, inheritEnv: [VAULT_*]}`);
  const run = (line: string, server: string, env = {}) => authorize(line, env, list, "a-1", server);
  const first = run(`aws --role ${ROLE} prod`, "https://k.a.test");
  const second = run("aws", "https://b.test:6443", { TEAM: "a-1" });
  const names = ["PATH", "https_proxy", "AWS_ROLE_ARN", "VAULT_ADDR", "AZURE_CLIENT_ID", "ETCD_PASSWORD"];
  assert.deepEqual(names.filter(first.inherits!), ["PATH", "https_proxy", "AWS_ROLE_ARN"]);
  assert.deepEqual(names.filter(second.inherits!), ["PATH", "https_proxy", "VAULT_ADDR"]);
  assert(["ALL_PROXY", "all_proxy"].every(first.inherits!));
  for (const args of [`${ROLE}2 prod`, `${ROLE} --debug`, `${ROLE} /file`, ROLE]) {
    assert.throws(() => run(`aws --role ${args}`, "https://k.a.test"), /with these arguments/);
  }
  assert.throws(() => run(`aws --role ${ROLE} a`, "https://k.a.test", { AWS_PROFILE: "b" }), /with the variable/);
  assert.throws(() => run("aws", "https://b.test:6443", { TEAM: "b" }), /with this value/);
  for (const host of ["k.a.test.other.test", "b.test", "kxa.test"]) {
    assert.throws(() => run("aws", `https://${host}`), new RegExp(`for the server ${host};`));
  }
  assert.throws(() => run("aws", "http://b.test:6443"), /for a server without TLS/);
});

Deno.test("PluginAllowlist.parse() names the invalid field", () => {
  const cases: [string, RegExp][] = [
    ["a: b", /the file: must be a list/],
    ["- {command: a, servers: [b]}", /\[0\]\.namespaces: must be a list of patterns/],
    ["- {command: a, namespaces: [b]}", /\[0\]\.servers: must be a list of hosts/],
    ["- {command: a, namespaces: [b], servers: ['https://c']}", /\[0\]\.servers\[0\]: must be HOST or HOST:PORT/],
    ["- {command: ./a, namespaces: [b], servers: [c]}", /\[0\]\.command: must be a program name or an absolute path/],
    ["- {command: a, namespaces: [b], servers: [c], arg: []}", /\[0\]: .*"arg"/],
  ];
  for (const [text, message] of cases) assert.throws(() => PluginAllowlist.parse(text), message);
});
