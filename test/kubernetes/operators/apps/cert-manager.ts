/** Stands in for cert-manager: issues Certificates of self-signed and CA Issuers with openssl. */
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Answer } from '../../api.ts'
import { runCommand, type TestNode } from '../../node/index.ts'
import { schemalessDefinition } from '../../published-kinds.ts'
import { once } from './tenant.ts'

const GROUP = 'cert-manager.io/v1'
const USAGES: Readonly<Record<string, string>> = {
  'client auth': 'clientAuth',
  'server auth': 'serverAuth',
}

/** The data of a TLS Secret, in Base64. */
type KeyPair = Readonly<Record<'ca.crt' | 'tls.crt' | 'tls.key', string>>

/** Installs the kinds Certificate and Issuer. */
export const installCertificateKinds = once(async (node: TestNode) => {
  if ((await node.ask('GET', `/apis/${GROUP}`)).status === 404) {
    await node.apply(...['Certificate', 'Issuer'].map((kind) => schemalessDefinition(GROUP, kind)))
  }
})

/** Creates the Secrets of the Certificates whose CA exists. Returns all issued ones by name. */
export async function issueCertificates(
  node: TestNode,
  namespace: string,
  prefix = '',
): Promise<ReadonlyMap<string, KeyPair>> {
  const get = async (path: string) => (await node.ask('GET', path)).body
  const group = `/apis/${GROUP}/namespaces/${namespace}`
  const secrets = `/api/v1/namespaces/${namespace}/secrets`
  const issued = new Map<string, KeyPair>()
  for (const { metadata, spec } of (await get(`${group}/certificates`)).items) {
    if (!metadata.name.startsWith(prefix)) continue

    let { data } = await get(`${secrets}/${spec.secretName}`)
    if (!data) {
      const { ca } = (await get(`${group}/issuers/${spec.issuerRef.name}`)).spec
      const authority = ca && (await get(`${secrets}/${ca.secretName}`)).data
      if (ca && !authority) continue

      data = await sign(node, spec, authority)
      await node.ask('POST', secrets, { metadata: { name: spec.secretName }, data })
    }

    issued.set(metadata.name, data)
  }

  return issued
}

async function sign(node: TestNode, spec: Answer['body'], authority?: KeyPair): Promise<KeyPair> {
  await using work = await mkdtempDisposable(join(node.directory, 'certificate-'))
  const { commonName = 'test', dnsNames = [], ipAddresses = [], isCA = false, usages = [] } = spec
  const names = [
    ...dnsNames.map((name: string) => `DNS:${name}`),
    ...ipAddresses.map((address: string) => `IP:${address}`),
  ]

  const purposes = usages.flatMap((usage: string) => USAGES[usage] ?? [])
  const args = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout key'.split(' ')
  args.push('-subj', `/CN=${commonName}`, '-addext', `basicConstraints=CA:${isCA}`)
  if (names.length > 0) args.push('-addext', `subjectAltName=${names.join()}`)
  if (purposes.length > 0) args.push('-addext', `extendedKeyUsage=${purposes.join()}`)

  if (authority) {
    await writeFile(join(work.path, 'ca'), atob(authority['tls.crt']) + atob(authority['tls.key']))
    args.push('-CA', 'ca')
  }

  const certificate = btoa(await runCommand('openssl', args, { cwd: work.path }))
  return {
    'ca.crt': authority?.['tls.crt'] ?? certificate,
    'tls.crt': certificate,
    'tls.key': await readFile(join(work.path, 'key'), 'base64'),
  }
}
