/** A cluster with the resources that examples name, on which they run without changing it. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { startCluster } from '../manifests/cluster.ts'
import { CLIENT_SECRET, startProvider } from '../oidc/provider.ts'
import { access, untilSlowly } from '../programs/index.ts'
import { prepare, type Surroundings } from './run-example.ts'

const SHA256 = 'ab'.repeat(32)
const NODES = ['sim-a-01', 'sim-b-01', 'sim-c-01']

const SETUP = [
  // Like every URL, this one goes to the local receiver, so no example downloads a catalog image.
  'cluster settings set image.mirror=http://mirror.example/',
  'pool create local --node n1 --kind FILE_THIN --path /local',
  ...NODES.map((node) => `pool create fast --node ${node} --kind FILE_THIN --path /fast`),
  ...'replicated fast gold bronze'.split(' ').map((name) => `class create ${name} --replicas 2`),
  'tenant create shop',
  `image create debian-13 --from http://mirror.example/debian.qcow2 --sha256 ${SHA256}`,
  'ssh-key create laptop --from deploy.pub',
  'network create lan --subnet 10.1.0.0/24',
  'network create public --subnet 192.0.2.0/24 --physical public --bridge bond0 --share',
  'network update public --subnet 2001:db8::/64 --routed-range 2001:db8:100::/48',
  'router create edge --network lan --external-network public',
  'floating-ip create www --network public',
  'security-group create web --select tier=web --in tcp:443',
  'load-balancer create web --router edge --select tier=web --port tcp:443',
  'volume create data --size 1GiB --replicas 2 --node n1,n2 --pool fast',
  'volume create db --size 1GiB --replicas 2 --node n1,n2 --pool fast',
  'volume create old --size 1GiB --replicas 2',
  'bridge create br-vms --node n1 --bond bond1=eth4,eth5 --no-wait',
  'placement policy set --file policy.yaml',
  'network create backend --subnet 10.2.0.0/24',
  'snapshot create data-monday --volume data',
  'vm create web --image debian-13 --disk 8GiB,replicas=2 --volume old --network lan --network backend --label app=shop --wait',
  'vm create db --cpu 1 --memory 1G --network lan --wait',
]

/** Runs once all replicas of the VM's root disk are Ready, which a snapshot requires. */
const SETUP_AFTER_SYNC = [
  'vm snapshot create web before-upgrade',
  'backup-target create offsite --location /mnt/offsite --save-key saved.key',
  'backup create web-monday --vm web',
  'schedule create nightly --cron @yearly --target offsite --keep-last 1',
  'cluster oidc set --issuer https://id.example.com --client-id keelson --group support=viewer',
  'context create production --server keelson.example.com:7443 --ca ca.pem --token-file token',
]

/** The cluster, and the local stand-ins for the hosts that examples name. */
export interface ExampleCluster extends Surroundings, AsyncDisposable {}

export async function startExampleCluster(): Promise<ExampleCluster> {
  await using resources = new AsyncDisposableStack()
  const { config } = resources.use(await startCluster())
  const { authority, server, token } = await access(config)
  const provider = resources.use(await startProvider([]))

  const receiver = resources.use(
    createServer((request, response) => request.resume().on('end', () => response.end())),
  )

  await once(receiver.listen(0, '127.0.0.1'), 'listening')

  const receiverHost = `127.0.0.1:${(receiver.address() as AddressInfo).port}`

  const replacements: readonly (readonly [RegExp, string])[] = [
    [/(?<=:\/\/)[^/= ]+/g, receiverHost],
    [/--issuer \S+/, `--issuer ${provider.issuer} --issuer-ca issuer.pem`],
    [/--server \S+/, `--server ${server}`],
    [/--port 5901/, `--port ${await freePort()}`],
    [/\$node|\$\(hostname.*?\)/, NODES[0]!],
    [/--sha256 \$SUM/, `--sha256 ${SHA256}`],
    [/--sha512 \$SUM/, `--sha512 ${SHA256}${SHA256}`],
    // Simulated backup targets outlive their cluster, so each cluster needs its own location.
    [/\/mnt\/offsite/, join(dirname(config), 'offsite')],
    [/THUMBPRINT/, 'A'.repeat(43)],
    [/~\/|\/var\/\w+\/(?=.*\.backup$)/g, './'],
  ]

  const cluster: Surroundings = {
    site: 'cluster',
    config,
    files: {
      'ca.pem': authority,
      'issuer.pem': provider.ca,
      'ping.url': `http://${receiverHost}/ping`,
      'secret.txt': CLIENT_SECRET,
      'slack.url': `http://${receiverHost}/services/secret`,
      token,
    },
    localize: (line: string): string =>
      replacements
        .reduce((text, [pattern, value]) => text.replace(pattern, value), line)
        .replace(/\bn([1-9])\b/g, (_, number) => NODES[number - 1] ?? NODES[2]!),

    // If the target stayed, the examples that create it would end early.
    async arrange({ path, values: { name } }, undo) {
      if (path !== 'notification-target test') return

      await prepare(cluster, `notification-target create ${name} --url http://hooks.example`)
      undo.defer(async () => {
        await prepare(cluster, `notification-target delete ${name} --yes`)
      })
    },
  }

  for (const line of SETUP) await prepare(cluster, line)

  // A VM can start before its other replicas are Ready.
  await untilSlowly('the root disk to be Ready', async () => {
    const volume = await prepare(cluster, 'volume show web-root -o json')
    return volume.includes('VOLUME_PHASE_READY') || undefined
  })

  for (const line of SETUP_AFTER_SYNC) await prepare(cluster, line)

  const started = resources.move()
  return { ...cluster, [Symbol.asyncDispose]: () => started.disposeAsync() }
}
