/** RabbitMQ with its cluster and topology operators, with amqp-tools. */
import { beforeAll, describe, expect, it } from 'vitest'
import { addImage, type TestNode } from '../../node/index.ts'
import { lacksCharts, lacksParts } from '../supplied-parts.ts'
import { installComponent, partImage } from './bundled-operator.ts'
import { expectScrape } from './metrics.ts'
import { curl, eventually, NAMESPACE, readSecret, type Tenant, testApp } from './tenant.ts'

const IMAGES = {
  'rabbitmq-cluster-operator': 'docker.io/rabbitmqoperator/cluster-operator:2.9.0',
  'rabbitmq-topology-operator': 'docker.io/rabbitmqoperator/messaging-topology-operator:1.14.2',
}

/** Installs both operators and the server's image. */
export async function installRabbitMq(node: TestNode): Promise<void> {
  for (const [part, name] of Object.entries(IMAGES)) await addImage(node, partImage(name, part))
  await addImage(node, {
    name: 'docker.io/library/rabbitmq:4.2.9-management',
    conda: ['rabbitmq-server=4.2.4'],
    debian: ['bash'],
    script: `sed -i 's/^SYS_PREFIX=.*/SYS_PREFIX=/' opt/conda/lib/rabbitmq/sbin/rabbitmq-defaults
      ln -s /bin/env usr/bin/env`,
    env: {
      HOME: '/var/lib/rabbitmq',
      LANG: 'C.UTF-8',
      RABBITMQ_LOGS: '-',
      ERL_MAX_PORTS: '1024',
      ERL_FLAGS: '+sbwt none +sbwtdcpu none +sbwtdio none',
    },
    path: ['/opt/conda/lib/rabbitmq/sbin'],
    cmd: ['rabbitmq-server'],
  })
  await installComponent(node, 'rabbitmq-operator')
}

export function rabbitMqTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'RabbitMQ', 'queue')
  const address = () => tenant().node.serviceAddress(NAMESPACE, 'rabbitmq-queue')
  const isSkipped = lacksParts('RabbitMQ', ...Object.keys(IMAGES)) || lacksCharts('RabbitMQ')

  /** A client with the user's current password. */
  async function clientOf(user: string, vhost = 'shop') {
    const { password } = await readSecret(tenant(), `rabbitmq-queue-${user}-credentials`)
    const url = `--url=amqp://${user}:${password}@${await address()}/${vhost}`
    const run = (tool: string, ...args: string[]) => tenant().node.run(tool, [url, ...args])
    return {
      declare: () => run('amqp-declare-queue', '--durable', '--queue=orders'),
      publish: (body: string) => run('amqp-publish', '--persistent', '-r', 'orders', '-b', body),
      get: () => run('amqp-get', '--queue=orders'),
    }
  }

  describe.skipIf(isSkipped)('with its operators', () => {
    beforeAll(() => installRabbitMq(tenant().node))

    it('takes messages on a small volume as soon as it is ready', async () => {
      await app.apply({
        external: true,
        replicas: 1,
        size: '1Gi',
        users: { ann: {}, eve: {} },
        vhosts: { shop: { roles: { admin: ['ann'], readonly: ['eve'] } }, other: {} },
      })

      const [ann, eve] = [await clientOf('ann'), await clientOf('eve')]
      await ann.declare()
      await ann.publish('apple')
      expect(await eve.get()).toBe('apple')
      await expect(eve.publish('fig')).rejects.toThrow(/refused for user 'eve'/)
      await expect((await clientOf('ann', 'other')).declare()).rejects.toThrow(/refused for user/)
    })

    it('exports the metrics of its dashboard, but not on the load balancer', async () => {
      await expectScrape(tenant(), 'RabbitMQ', 'rabbitmq-queue')
      await expect(curl(tenant(), `http://${await address()}:15692/metrics`)).rejects.toThrow(
        /Failed to connect/,
      )
    })

    it('changes a password and removes a user', async () => {
      const before = [await clientOf('ann'), await clientOf('eve')]
      await app.apply({ users: { ann: { password: 'changed' }, eve: null } })
      const ann = await clientOf('ann')
      await eventually(() => ann.publish('pear')).toEqual('')
      for (const client of before) await expect(client.get()).rejects.toThrow(/ACCESS_REFUSED/)
    })

    it('goes on serving when it is asked to downgrade', async () => {
      await app.apply({ version: 'v4.1' }, /set version to v4.2/)
      await (await clientOf('ann')).declare()
      await app.apply({ version: 'v4.2' })
    })

    it('keeps a message when it loses its pod', async () => {
      await app.killPods()
      await eventually((await clientOf('ann')).get).toEqual('pear')
    })

    it('deleting the app leaves nothing behind', () => app.remove())
  })
}
