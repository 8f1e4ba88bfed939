/** Etcd with etcd-operator, with etcdctl and Kamaji's client certificate. */
import { beforeAll, describe, expect, it } from 'vitest'
import { addImage } from '../../node/index.ts'
import { lacksCharts, lacksParts } from '../supplied-parts.ts'
import { installComponent, partImage } from './bundled-operator.ts'
import { issueCertificates } from './cert-manager.ts'
import { expectScrape } from './metrics.ts'
import { relaxProbes } from './probes.ts'
import { runPod } from './run-pod.ts'
import { eventually, list, NAMESPACE, type Tenant, testApp } from './tenant.ts'

const MEMBERS = 'etcd-operator.cozystack.io/cluster=etcd'
const LOGIN = '--cert=cert --key=key'

export function etcdTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'Etcd', 'etcd')
  const certificates = () => issueCertificates(tenant().node, NAMESPACE, 'etcd-')
  const isSkipped = lacksParts('Etcd', 'etcd-operator') || lacksCharts('Etcd')

  async function etcdctl(args: string): Promise<string> {
    const keys = (await certificates()).get('etcd-kamaji')!
    const files = [keys['ca.crt'], keys['tls.crt'], keys['tls.key']].map(atob)
    const script = `cd /tmp; echo "$1" >ca; echo "$2" >cert; echo "$3" >key
      etcdctl --endpoints=https://etcd-client.${NAMESPACE}.svc:2379 --cacert=ca ${args}`

    return runPod(tenant(), 'etcdctl', { debian: ['etcd-client'] }, script, ...files)
  }

  const readBack = () => eventually(() => etcdctl(`${LOGIN} get fruit`)).toEqual('fruit\napple\n')

  describe.skipIf(isSkipped)('with its operator', () => {
    beforeAll(async () => {
      const { node } = tenant()
      await addImage(node, partImage('ghcr.io/cozystack/etcd-operator:v0.5.4', 'etcd-operator'))
      await addImage(node, {
        name: 'quay.io/coreos/etcd:v3.5.16',
        suite: 'trixie',
        debian: ['etcd-server'],
        // The operator logs in on every pass, which times out on a busy machine.
        env: { ETCD_BCRYPT_COST: '4' },
      })
      await relaxProbes(node, 'etcd-operator.cozystack.io/cluster')
      await installComponent(node, 'etcd-operator-crds')
      await installComponent(node, 'etcd-operator')
    })

    it('serves only clients with a certificate', async () => {
      await app.apply({ replicas: 1, size: '512Mi', version: '3.5.16' }, /./)
      await eventually(async () => (await certificates()).size).toEqual(5)
      await app.reaches(/^Ready/)
      expect(await etcdctl(`${LOGIN} --command-timeout=1m put fruit apple`)).toBe('OK\n')
      await expect(etcdctl('get fruit')).rejects.toThrow(/deadline exceeded/)
      await expectScrape(tenant(), 'Etcd', 'etcd')
    })

    it("applies a new memory limit to all members once the user follows the steps in the app's status", async () => {
      await app.apply({ resources: { memory: '300Mi' } }, /set replicas to 3/)
      await app.apply({ replicas: 3 }, /1 with an earlier .* kubectl delete etcdmember/)

      const [command] = /delete etcdmember [\w-]+/.exec((await app.status()).progress)!
      await tenant().node.kubectl('-n', NAMESPACE, ...command.split(' '))
      await app.reaches(/^Ready: 3 of 3/)

      const pods = await list(tenant(), 'pods', MEMBERS)
      expect(pods.map(({ spec }) => spec.containers[0].resources.limits.memory)).toEqual(
        Array(3).fill('300Mi'),
      )
      await readBack()
    })

    it('keeps its keys when it loses all pods', async () => {
      await app.killPods()
      await readBack()
    })

    it('deleting the app leaves nothing behind', () => app.remove())
  })
}
