/** Kafka with Strimzi, with kcat. */
import { beforeAll, describe, expect, it } from 'vitest'
import { addImage, type TestNode } from '../../node/index.ts'
import { lacksCharts, lacksParts, suppliedPart } from '../supplied-parts.ts'
import { installComponent } from './bundled-operator.ts'
import { expectScrape } from './metrics.ts'
import { relaxProbes } from './probes.ts'
import { CORE, eventually, list, readSecret, type Tenant, testApp } from './tenant.ts'

const IMAGES = {
  strimzi: 'quay.io/strimzi/operator:0.45.2',
  kafka: 'quay.io/strimzi/kafka:0.45.2-kafka-3.9.2',
}

const SERVER = { replicas: 1, size: '512Mi' }
const ORDERS = { name: 'orders', partitions: 1, replicas: 1 }

/** Installs Strimzi and the images that it uses. */
export async function installKafka(node: TestNode): Promise<void> {
  for (const [part, name] of Object.entries(IMAGES)) {
    const home = `/opt/${part}`
    await addImage(node, {
      name,
      debian: [
        'openjdk-17-jre-headless',
        'bash',
        'coreutils',
        'curl',
        'gawk',
        'grep',
        'net-tools',
        'openssl',
        'tini',
      ],
      files: { [home]: suppliedPart(part) },
      env: {
        [`${part.toUpperCase()}_HOME`]: home,
        STRIMZI_LEADER_ELECTION_LEASE_DURATION_MS: '300000',
        STRIMZI_LEADER_ELECTION_RENEW_DEADLINE_MS: '240000',
        STRIMZI_LEADER_ELECTION_RETRY_PERIOD_MS: '30000',
        KUBERNETES_REQUEST_TIMEOUT: '120000',
        // Kafka's default would select a second garbage collector.
        KAFKA_JVM_PERFORMANCE_OPTS: '-server',
        JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xverify:none',
      },
      path: ['/usr/lib/jvm/java-17-openjdk-amd64/bin'],
      user: 1001,
      workingDirectory: home,
    })
  }

  await relaxProbes(node, 'strimzi.io/cluster')
  await installComponent(node, 'kafka-operator')
}

/** Gives the app's load balancers their cluster IPs as addresses, and returns them. */
async function assignAddresses(tenant: Tenant): Promise<string[]> {
  const services = await list(tenant, 'services', 'strimzi.io/cluster=kafka-log')
  const balancers = services.filter(({ spec }) => spec.type === 'LoadBalancer')
  for (const { metadata, spec } of balancers) {
    const status = { loadBalancer: { ingress: [{ ip: spec.clusterIP, ipMode: 'Proxy' }] } }
    await tenant.node.ask('PATCH', `${CORE}/services/${metadata.name}/status`, { status })
  }

  return balancers.map(({ spec }) => spec.clusterIP)
}

export function kafkaTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'Kafka', 'log')
  const isSkipped = lacksParts('Kafka', ...Object.keys(IMAGES)) || lacksCharts('Kafka')

  /** A client of the external listener, anonymous or with the user's current password. */
  async function clientOf(user?: string) {
    const [address] = await assignAddresses(tenant())
    const authority = (await readSecret(tenant(), 'kafka-log-cluster-ca-cert'))['ca.crt']
    const settings = [`ssl.ca.pem=${authority}`, `security.protocol=${user ? 'SASL_SSL' : 'SSL'}`]
    if (user) {
      const name = `kafka-log-user-${user}`
      const { password } = await readSecret(tenant(), name)
      settings.push(
        'sasl.mechanism=SCRAM-SHA-512',
        `sasl.username=${name}`,
        `sasl.password=${password}`,
      )
    }

    const args = [`-b${address}:9094`, '-torders', '-m15', ...settings.map((one) => `-X${one}`)]
    const kcat = (mode: string, input = '') => tenant().node.run('kcat', [...args, mode], { input })
    return {
      describe: () => kcat('-L'),
      produce: (message: string) => kcat('-P', message),
      consume: () => kcat('-Ce'),
    }
  }

  describe.skipIf(isSkipped)('with Strimzi', () => {
    beforeAll(() => installKafka(tenant().node))

    it('serves only external clients that log in', async () => {
      const users = { ann: {}, bob: {}, eve: {} }
      await app.apply(
        { external: true, kafka: SERVER, topics: [ORDERS], users, zookeeper: SERVER },
        /./,
      )
      await eventually(async () => (await assignAddresses(tenant())).length).toEqual(2)
      await app.reaches(/^Ready/)
      await (await clientOf('ann')).produce('apple')
      expect(await (await clientOf('bob')).consume()).toBe('apple\n')
      await expect((await clientOf()).describe()).rejects.toThrow(/Failed to acquire metadata/)
      await expectScrape(tenant(), 'Kafka', 'kafka-log')
    })

    it('runs a KRaft controller and no ZooKeeper', async () => {
      const roles = (await list(tenant(), 'pods', 'strimzi.io/controller=strimzipodset')).map(
        ({ metadata }) => metadata.labels['strimzi.io/controller-role'],
      )

      expect(roles.sort()).toEqual(['false', 'true'])
    })

    it('adds a partition, changes a password and removes a user', async () => {
      const before = [await clientOf('ann'), await clientOf('bob')]
      const users = { ann: { password: 'correct horse' }, bob: null }
      await app.apply({ topics: [{ ...ORDERS, partitions: 2 }], users })

      for (const client of before) {
        await eventually(() => client.describe().catch(String)).toMatch('invalid credentials')
      }

      await eventually(async () => (await clientOf('ann')).describe()).toMatch('with 2 partitions')
      await expect(app.apply({ topics: [ORDERS] })).rejects.toThrow(/cannot remove partitions/)
    })

    it('reports a topic setting that Kafka refuses, and goes on serving', async () => {
      const topic = { ...ORDERS, partitions: 2 }
      const config = { 'retention.ms': 'long' }
      await app.apply({ topics: [{ ...topic, config }] }, /orders is not ready: .*retention\.ms/)
      expect(await (await clientOf('ann')).consume()).toBe('apple\n')
      await app.apply({ topics: [topic] })
    })

    it("keeps its messages, and removes a user, while it loses the broker's pod", async () => {
      const eve = await clientOf('eve')
      await Promise.all([
        app.killPods('strimzi.io/broker-role=true'),
        app.reaches(/^Progressing: 0 of 1 brokers/).then(() => app.apply({ users: { eve: null } })),
      ])
      await eventually((await clientOf('ann')).consume).toEqual('apple\n')
      await eventually(() => eve.describe().catch(String)).toMatch('invalid credentials')
    })

    it('deleting the app leaves nothing behind, not even a topic', () => app.remove())
  })
}
