/** The certificates, keys and authorization files of a control plane. */
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import type { Access } from './api.ts'

const DAY_MS = 24 * 3_600_000

/** Writes the files into `directory`; `kubeconfig` leads an admin to the API server. */
export async function writeControlPlaneFiles(
  directory: string,
  server: string,
  schedulerExtender?: string,
): Promise<Access> {
  const write = (name: string, content: string | object) =>
    writeFile(
      join(directory, name),
      typeof content === 'string' ? content : JSON.stringify(content),
      { mode: 0o600 },
    )

  const environment = { clock: systemClock, rng: systemRng }
  const pair = await createAuthority({ ...environment, name: 'kubernetes' })
  const certificate = await issueServerCertificate(await loadAuthority(pair, environment), {
    commonName: 'kube-apiserver',
    dnsNames: ['localhost', 'kubernetes.default.svc'],
    // The second is this machine as hosts of the lab see it.
    ipAddresses: ['127.0.0.1', '10.0.2.2'],
    validForMs: DAY_MS,
  })

  await write('ca.crt', pair.certificatePem)
  await write('clients.crt', pair.certificatePem)
  await write('server.crt', certificate.certificatePem)
  await write('server.key', certificate.privateKeyPem)

  const accounts = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  await write('accounts.key', accounts.privateKey.export({ format: 'pem', type: 'sec1' }) as string)

  const token = randomBytes(16).toString('hex')
  await write('tokens.csv', `${token},admin,admin,system:masters\n`)

  const authority = Buffer.from(pair.certificatePem).toString('base64')
  await write('kubeconfig', {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
    clusters: [{ name: 'test', cluster: { server, 'certificate-authority-data': authority } }],
    users: [{ name: 'admin', user: { token } }],
  })

  // As in the manual: the scheduler sends only node names, and ignores an unreachable layer.
  const extender = {
    filterVerb: 'filter',
    prioritizeVerb: 'prioritize',
    weight: 5,
    nodeCacheCapable: true,
    ignorable: true,
  }

  await write('scheduler.yaml', {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    clientConnection: { kubeconfig: join(directory, 'kubeconfig') },
    leaderElection: { leaderElect: false },
    extenders: schedulerExtender ? [{ ...extender, urlPrefix: schedulerExtender }] : [],
  })

  return { authority: pair.certificatePem, server, token }
}
