/** CloudNativePG and its backup plugin in pods, from their release manifests. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { BARMAN_IMAGE } from '@keelson/shared/apps'
import { parse, stringify } from 'yaml'
import { addImage, type ImageSpec, runCommand, type TestNode } from '../../node/index.ts'
import { operatorProgram } from '../../programs.ts'
import { suppliedPart } from '../supplied-parts.ts'
import { once } from './tenant.ts'

/** The plugin is built with the libraries of this module. */
const OPERATOR = 'github.com/cloudnative-pg/cloudnative-pg@v1.30.2'
const VERSION = '1.30.0'
const PLUGIN = 'github.com/cloudnative-pg/plugin-barman-cloud@v0.15.0'
const NAMESPACE = 'cnpg-system'
const ACCOUNT = 'echo postgres:x:26:26::/var/lib/postgresql:/bin/sh >>etc/passwd'

const CNPG_MANIFEST: string = `cnpg-${VERSION}.yaml`

/** The operator's files in KEELSON_PARTS. */
export const CNPG_PARTS: readonly string[] = [CNPG_MANIFEST, 'cnpg-manager']

/** The backup plugin's release manifest in KEELSON_PARTS. */
export const BARMAN_MANIFEST = 'plugin-barman-cloud.yaml'

/** Debian's PostgreSQL 15. */
export const POSTGRES: ImageSpec = {
  name: 'ghcr.io/cloudnative-pg/postgresql:15.19-standard-trixie',
  debian: ['postgresql-15'],
  user: 26,
  path: ['/usr/lib/postgresql/15/bin'],
  script: `${ACCOUNT}
    rm -rf usr/lib/*/lib{LLVM,z3,perl}* usr/lib/postgresql/15/lib/{bitcode,llvmjit*} usr/share/{perl,i18n}`,
}

/** conda-forge's PostgreSQL 16 and Debian 13's 17, for a major upgrade. */
export const UPGRADE_IMAGES: readonly ImageSpec[] = [
  {
    name: 'ghcr.io/cloudnative-pg/postgresql:16.16-standard-trixie',
    conda: ['postgresql=16'],
    user: 26,
    script: ACCOUNT,
  },
  {
    name: 'ghcr.io/cloudnative-pg/postgresql:17.12-standard-trixie',
    debian: ['postgresql-17'],
    suite: 'trixie',
    // pg_upgrade runs the old server here, which needs its time zones.
    conda: ['postgresql=16'],
    user: 26,
    path: ['/usr/lib/postgresql/17/bin'],
    script: POSTGRES.script!.replace('/15/', '/17/'),
  },
]

/** Creates a TLS Secret with a self-signed certificate, in place of cert-manager. */
export async function issueCertificate(
  node: TestNode,
  namespace: string,
  name: string,
  dnsNames: readonly string[],
): Promise<void> {
  const keyFile = join(node.directory, `${name}.key`)
  const options = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256'.split(' ')
  const names = `subjectAltName=${dnsNames.map((one) => `DNS:${one}`).join(',')}`
  const certificate = await runCommand('openssl', [
    ...options,
    '-subj',
    `/CN=${dnsNames[0]}`,
    '-addext',
    names,
    '-keyout',
    keyFile,
  ])

  // cert-manager does not use PKCS #8 either, which Kamaji cannot read.
  const key = await runCommand('openssl', ['ec', '-in', keyFile])
  await node.ask('POST', `/api/v1/namespaces/${namespace}/secrets`, {
    metadata: { name },
    type: 'kubernetes.io/tls',
    stringData: { 'ca.crt': certificate, 'tls.crt': certificate, 'tls.key': key },
  })
}

/** Applies a manifest without the limits, probes and leader election that a busy machine fails. */
async function install(
  node: TestNode,
  file: string,
  image: string,
  variable: { name: string; value: string },
): Promise<void> {
  const documents = (await readFile(file, 'utf8')).split(/^---$/m)
  const text = documents.find((one) => /^kind: Deployment$/m.test(one))!
  const deployment = parse(text)
  const [container] = deployment.spec.template.spec.containers
  Object.assign(container, {
    image,
    args: [...container.args, '--leader-elect=false'],
    env: [...container.env.filter(({ name }: typeof variable) => name !== variable.name), variable],
    resources: {},
    livenessProbe: undefined,
    startupProbe: undefined,
    readinessProbe: { tcpSocket: { port: container.ports.at(-1).containerPort } },
  })

  const others = documents.filter((one) => one !== text && !/^apiVersion: cert-manager/m.test(one))
  const path = join(node.directory, 'manifest.yaml')
  await writeFile(path, [...others, stringify(deployment)].join('\n---\n'))
  await node.kubectl('apply', '--server-side', '--force-conflicts', '--filename', path)
  await node.kubectl('rollout', 'status', 'deployment', '-n', NAMESPACE, '--timeout=10m')
}

async function isInstalled(node: TestNode, name: string): Promise<boolean> {
  const path = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments/${name}`
  return (await node.ask('GET', path)).status === 200
}

/** Installs the operator, with PostgreSQL 15 as its default. */
export const installCloudNativePg = once(async (node: TestNode) => {
  if (await isInstalled(node, 'cnpg-controller-manager')) return

  const name = `ghcr.io/cloudnative-pg/cloudnative-pg:${VERSION}`
  await addImage(node, POSTGRES)
  await addImage(node, {
    name,
    files: { '/operator/manager_amd64': suppliedPart('cnpg-manager') },
    script: 'ln -s operator/manager_amd64 manager',
    user: 65532,
  })

  const file = suppliedPart(CNPG_MANIFEST)
  await install(node, file, name, { name: 'POSTGRES_IMAGE_NAME', value: POSTGRES.name })
})

/** Installs the Barman Cloud plugin, with Debian's Barman. */
export async function installBackupPlugin(node: TestNode): Promise<void> {
  if (await isInstalled(node, 'barman-cloud')) return

  const name = BARMAN_IMAGE
  await addImage(node, {
    name,
    debian: ['barman-cli-cloud'],
    files: { '/manager': await operatorProgram(PLUGIN, 'cmd/manager', OPERATOR) },
    // The root file system is read-only, so Python would compile its modules for each WAL file.
    script: `${ACCOUNT}
      chroot . /usr/bin/python3 -c 'import barman.clients.cloud_backup, barman.cloud_providers.aws_s3'`,
    env: { AWS_EC2_METADATA_DISABLED: 'true' },
    user: 26,
    entrypoint: ['/manager'],
  })
  await issueCertificate(node, NAMESPACE, 'barman-cloud-server-tls', ['barman-cloud'])
  await issueCertificate(node, NAMESPACE, 'barman-cloud-client-tls', ['barman-cloud-client'])

  const file = suppliedPart(BARMAN_MANIFEST)
  await install(node, file, name, { name: 'SIDECAR_IMAGE', value: name })
}
