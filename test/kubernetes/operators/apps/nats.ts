/** A NATS cluster with JetStream, with the Go client. */
import { beforeAll, expect, it } from 'vitest'
import { addImage } from '../../node/index.ts'
import { operatorProgram } from '../../programs.ts'
import { eventually, NAMESPACE, readSecret, type Tenant, testApp } from './tenant.ts'

export function natsTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'NATS', 'bus')
  let client: string
  let passwords: Record<string, string>

  async function request(user: string, subject: string, payload: string): Promise<string> {
    const { node } = tenant()
    const address = await node.serviceAddress(NAMESPACE, 'nats-bus')
    const url = `nats://${user && `${user}:${passwords[user]}@`}${address}`
    return node.run('sh', ['-c', '"$0" "$@" 2>&1', client, '-s', url, subject, payload])
  }

  const readBack = (user: string) => request(user, '$JS.API.STREAM.MSG.GET.orders', '{"seq":1}')

  beforeAll(async () => {
    const server = await operatorProgram('github.com/nats-io/nats-server/v2@v2.11.17')
    client = await operatorProgram('github.com/nats-io/nats.go@v1.46.1', 'examples/nats-req')
    const { node } = tenant()
    await addImage(node, {
      name: 'docker.io/library/nats:2.11.17-alpine',
      files: { '/usr/bin/nats-server': server },
      entrypoint: ['nats-server'],
    })

    // No package has the exporter, so its container only idles.
    await addImage(node, {
      name: 'docker.io/natsio/prometheus-nats-exporter:0.17.3',
      entrypoint: ['sh', '-c', 'trap exit TERM; sleep infinity & wait', 'exporter'],
    })
  })

  it('stores a message, and warns that a cluster of two servers cannot survive the loss of either', async () => {
    await app.apply({ jetstream: { size: '128Mi' }, users: { ann: {}, bob: {} } })
    expect((await app.status()).conditions[1].message).toContain('set replicas to 3')
    passwords = await readSecret(tenant(), 'nats-bus-credentials')

    const stream = JSON.stringify({ name: 'orders', num_replicas: 2 })
    await eventually(() => request('ann', '$JS.API.STREAM.CREATE.orders', stream)).toMatch(
      '"created"',
    )
    await eventually(() => request('bob', 'orders', 'one apple')).toMatch('"seq"')
  })

  it('grows to three servers, and locks a removed user out', async () => {
    await app.apply({ replicas: 3, users: { bob: null } })
    expect((await app.status()).conditions).toHaveLength(1)

    for (const user of ['bob', '']) {
      await expect(readBack(user)).rejects.toThrow(/Authorization Violation/)
    }
  })

  it('keeps a stored message when all pods are lost', async () => {
    await app.killPods()
    await eventually(() => readBack('ann')).toMatch(btoa('one apple'))
  })

  it('deleting the app leaves nothing behind', () => app.remove())
}
