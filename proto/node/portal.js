// The tutorial's portal on stock libraries: node portal.js FOLDER ENDPOINTS OFFICE WORDS ORDER SCAN
// FOLDER has ca.pem, cert.pem and key.pem. ENDPOINTS lists IPv4 addresses with their ports, between commas.
const { createHash, randomUUIDv7 } = require("node:crypto");
const fs = require("node:fs");
const path = require("node:path");
const tls = require("node:tls");
const { promisify } = require("node:util");
const grpc = require("@grpc/grpc-js");
const { loadSync } = require("@grpc/proto-loader");

const [folder, endpoints, office, words, order, scan] = process.argv.slice(2);
const contract = path.join(__dirname, "..");
const files = fs.readdirSync(`${contract}/okno/v1`).map((name) => `okno/v1/${name}`);
files.push("google/rpc/status.proto", "google/rpc/error_details.proto");
const types = loadSync(files, { includeDirs: [contract], enums: String, longs: Number, defaults: true });
const { v1 } = grpc.loadPackageDefinition(types).okno;

// Node refuses an IP address as the TLS server name. So the channel sends a placeholder, and this checks the addresses.
function checkServerIdentity(_, certificate) {
  const isListed = endpoints.split(",").some((node) => !tls.checkServerIdentity(node.split(":")[0], certificate));
  return isListed ? undefined : new Error(`the node's certificate has none of the addresses ${endpoints}`);
}
const pems = ["ca", "key", "cert"].map((name) => fs.readFileSync(`${folder}/${name}.pem`));
const credentials = grpc.credentials.createSsl(...pems, { checkServerIdentity });
const options = {
  "grpc.service_config": fs.readFileSync(`${contract}/service-config.json`, "utf8"),
  "grpc.ssl_target_name_override": "okno.invalid",
  "grpc.keepalive_time_ms": 2000,
  "grpc.keepalive_timeout_ms": 2000,
};
const stub = (service, target = endpoints) => new v1[service](`ipv4:${target}`, credentials, options);
const call = (client, method, request) => promisify(client[method]).call(client, request, { deadline: Date.now() + 30000 });
// The channel repeats calls by itself, so no attempt may claim to be the first.
const meta = () => ({ requestId: randomUUIDv7(), attempt: 2 });
const [catalogue, applications, cases, scans, contents] = ["Catalogue", "Application", "Case", "Scan", "File"].map((name) => stub(`${name}Service`));
const sha256 = (data) => createHash("sha256").update(data).digest("hex");

const REFUSALS = ["INVALID_ARGUMENT", "NOT_FOUND", "FAILED_PRECONDITION", "PERMISSION_DENIED", "UNAUTHENTICATED", "OUT_OF_RANGE", "UNIMPLEMENTED"];

// Reads a failed call. A status without the cluster's reason comes from the library or a proxy, so it is no refusal.
// Any other outcome is unknown, even "not applied": the channel may have made an earlier attempt.
function failure(error) {
  const [status] = error.metadata?.get("grpc-status-details-bin") ?? [];
  const details = status ? types["google.rpc.Status"].deserialize(status).details : [];
  const read = (name) => details.filter((one) => one.type_url.endsWith(`/${name}`)).map((one) => types[name].deserialize(one.value));
  const reason = read("google.rpc.ErrorInfo").find((info) => info.domain === "okno")?.reason;
  const isRefused = Boolean(reason) && REFUSALS.includes(grpc.status[error.code]);
  return { isRefused, reason, violations: read("google.rpc.BadRequest").flatMap((one) => one.fieldViolations) };
}

function describe(error) {
  if (!error.metadata) return error.message;
  const { isRefused, reason, violations } = failure(error);
  const head = `${isRefused ? "refused" : "unknown"}${reason ? ` ${reason}` : ""}: ${error.details}`;
  return [head, ...violations.map((one) => `  ${one.field}: ${one.description}`)].join("\n");
}

// All pieces of a file must reach the same node.
async function upload(name, data) {
  const id = sha256(data);
  const upload = { id, name, size: data.length };
  for (const node of endpoints.split(",")) {
    const client = stub("FileService", node);
    try {
      for (let offset = 0; offset < data.length; ) {
        offset = (await call(client, "UploadPiece", { upload, offset, data: data.subarray(offset, offset + 65536) })).received;
      }
      await call(client, "FinishUpload", { meta: meta(), upload, sha256: id });
      return { id, name };
    } catch (error) {
      // A node that has lost the pieces refuses to finish, but the next one may take them.
      const { isRefused, reason } = failure(error);
      if (isRefused && reason !== "UPLOAD_INCOMPLETE") throw error;
      console.error(`${node}: ${describe(error)}`);
    }
  }
  throw new Error("no node took the file");
}

// The case gives access to the file, and the file's id is the SHA-256 of its content.
async function download(caseId, file) {
  const pieces = await contents.GetFileContent({ id: file.id, caseId }).toArray();
  const data = Buffer.concat(pieces.map((piece) => piece.data));
  if (sha256(data) !== file.id) throw new Error(`${file.name}: the content does not match the file's id`);
  return data;
}

const hasEnded = (state) => /READY_FOR_ISSUE|ISSUED|WITHDRAWN|UNCLAIMED|ARCHIVED/.test(state);

async function waitUntilReady(caseId, resumeToken) {
  for (;;) {
    try {
      for await (const update of cases.WatchCases({ caseId, resumeToken })) {
        resumeToken = update.resumeToken;
        if (hasEnded(update.changed?.state)) return;
      }
    } catch (error) {
      if (!error.metadata || failure(error).isRefused) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

async function main() {
  const service = (await call(catalogue, "ListServiceSummaries", { query: words })).services[0].code;
  const form = await call(catalogue, "GetService", { code: service, withSchema: true });
  const person = { name: { lastName: "Посетителев", firstName: "Пример" }, snils: "112-233-445 95" };
  const application = { office, service, applicants: [{ person }], answersJson: form.exampleJson, edition: form.service.edition };
  const entry = { kind: "passport", form: "DOCUMENT_FORM_COPY", sheets: 1 };
  const documents = [{ entry, files: [await upload(path.basename(scan), fs.readFileSync(scan))] }];
  const submitted = await call(applications, "SubmitApplication", { meta: meta(), key: order, keepExisting: true, application, documents });
  const { caseId } = submitted;
  console.log("submitted", caseId);

  const read = await call(cases, "GetCase", { caseId });
  if (!hasEnded(read.case.state)) await waitUntilReady(caseId, read.meta.resumeToken);
  const results = (await call(cases, "GetCase", { caseId })).case.documents.filter((one) => one.kind === "result");
  const listed = await call(scans, "ListScans", { caseId });
  if (results.some((one) => listed.withheldDocuments.includes(one.number))) {
    throw new Error("the result's files are withheld: the grant may lack read-results");
  }
  for (const found of listed.scans) {
    for (const file of results.some((one) => one.number === found.document) ? found.files : []) {
      console.log("result", file.name, String((await download(caseId, file)).length));
    }
  }
}

main().then(() => process.exit(0), (error) => { console.error(describe(error)); process.exit(1); });
