/** Archives and major upgrades of the apps on CloudNativePG. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { type App, loadApp, type Rendered } from './index.ts'

const backup = { enabled: true, destinationPath: 's3://backups/shop' }
const PLUGIN = 'barman-cloud.cloudnative-pg.io'
const READY = { type: 'Ready', status: 'True', reason: 'ClusterIsReady' }

function load(file: string): App {
  const url = new URL(`../../../bundles/apps/${file}.yaml`, import.meta.url)
  return loadApp(readFileSync(url, 'utf8'), file)
}

function render(app: App, spec: object, live: object = {}, uid = 'first'): Rendered {
  const instance = { name: 'a', namespace: 'tenant-shop', uid, passwords: {} }
  return app.render({ ...instance, spec: { replicas: 1, ...spec }, live: { ...live } })
}

// biome-ignore lint/suspicious/noExplicitAny: a Kubernetes object
function clusterOf({ objects }: Rendered): any {
  return objects.get('cluster') ?? objects.get('database')
}

const archiveOf = (rendered: Rendered) => clusterOf(rendered).spec.plugins[0].parameters.serverName

/** The Cluster after the API server has accepted the rendering, with this status. */
function applied(rendered: Rendered, generation: number, status: object = {}) {
  const { metadata, spec } = JSON.parse(JSON.stringify(clusterOf(rendered)))
  const whole = { conditions: [READY], readyInstances: 1, ...status }
  return {
    existing: { metadata: { ...metadata, generation }, spec, status: whole },
    cluster: { status: whole },
    database: { status: whole },
  }
}

describe.each([
  ['postgres', 'postgres-a'],
  ['ferretdb', 'ferretdb-a-postgres'],
])('the app %s', (file, name) => {
  const app = load(file)
  const first = render(app, { backup })

  it('keeps its archive, which an app of the same name does not get', () => {
    expect(archiveOf(first)).toMatch(new RegExp(`^${name}-v\\d+-[0-9a-f]{8}$`))
    expect(archiveOf(render(app, { backup }, applied(first, 7)))).toBe(archiveOf(first))
    expect(archiveOf(render(app, { backup }, {}, 'second'))).not.toBe(archiveOf(first))
  })

  it('keeps the archive of an earlier release', () => {
    const live = applied(first, 3)
    live.existing.spec.plugins = [{ name: PLUGIN, parameters: { barmanObjectName: name } }]
    expect(archiveOf(render(app, { backup }, live))).toBe(name)
  })

  it('begins a new archive with a base backup after a time without backups', () => {
    const without = applied(render(app, {}, applied(first, 1)), 2)
    const window = { [archiveOf(first)]: { lastSuccessfulBackupTime: '2030-01-31T02:00:00Z' } }
    const store = { status: { serverRecoveryWindow: window } }
    const again = render(app, { backup }, { ...without, store })

    expect(archiveOf(again)).not.toBe(archiveOf(first))
    expect(again.objects.get('firstBackup')?.metadata.name).toBe(`${archiveOf(again)}-first`)
    expect(again.glance.lastBackup).toBe('')
  })

  it('is restored only from the archive that the search has found, and stays with it', () => {
    const spec = { backup, bootstrap: { enabled: true, oldName: name } }
    const pod = (phase: string, message: string) => ({
      status: { phase, containerStatuses: [{ state: { terminated: { message } } }] },
    })

    const failed = render(app, spec, { searches: { items: [pod('Running', 'no backups')] } })
    expect([clusterOf(failed), failed.objects.has('search')]).toEqual([undefined, true])

    const found = render(app, spec, { searches: { items: [pod('Succeeded', 'that-one')] } })
    const later = render(app, spec, applied(found, 1))
    for (const rendered of [found, later]) {
      expect(clusterOf(rendered).spec.externalClusters[0].plugin.parameters.serverName).toBe(
        'that-one',
      )
    }

    expect(later.objects.has('search')).toBe(false)
  })

  it('reports why archiving fails', () => {
    const failing = {
      type: 'ContinuousArchiving',
      status: 'False',
      reason: 'ContinuousArchivingFailing',
      message: 'denied',
    }

    const live = applied(first, 1, { conditions: [READY, failing] })
    expect(render(app, { backup }, live).backups?.failure).toBe('denied')
    expect(render(app, {}, live).backups).toBeUndefined()
  })
})

describe('a major upgrade of Postgres', () => {
  const postgres = load('postgres')
  const [v16, v17] = ['v16', 'v17'].map((version) => ({ backup, version })) as [object, object]
  const old = render(postgres, v16)
  const onOldData = { pgDataImageInfo: { majorVersion: 16 } }
  const running = applied(old, 1, onOldData)
  const earlierBackup = { status: { phase: 'completed' } }
  const hibernated = { type: 'cnpg.io/hibernation', status: 'True', reason: 'Hibernated' }

  const stateOf = (rendered: Rendered) => ({
    major: /:(\d+)/.exec(clusterOf(rendered).spec.imageName)![1],
    hasOldArchive: archiveOf(rendered) === archiveOf(old),
    isStopped: 'cnpg.io/hibernation' in clusterOf(rendered).metadata.annotations,
    isReady: rendered.isReady,
  })

  const UNCHANGED = { major: '16', hasOldArchive: true, isStopped: false, isReady: false }
  const stopping = render(postgres, v17, { ...running, earlierBackup })
  const stopped = applied(stopping, 1, { ...onOldData, conditions: [hibernated] })
  const upgrading = render(postgres, v17, { ...stopped, earlierBackup })

  it('takes a backup, stops the servers, and only then changes the image and the archive', () => {
    const first = render(postgres, v17, running)
    expect([stateOf(first), first.objects.has('upgradeBackup')]).toEqual([UNCHANGED, true])
    expect(stateOf(stopping)).toEqual({ ...UNCHANGED, isStopped: true })
    expect(stateOf(upgrading)).toEqual({ ...UNCHANGED, major: '17', hasOldArchive: false })
  })

  it('does not begin if the backup fails', () => {
    const failed = { status: { phase: 'failed', error: 'denied' } }
    const rendered = render(postgres, v17, { ...running, earlierBackup: failed })
    expect(stateOf(rendered)).toEqual(UNCHANGED)
    expect(rendered.progress).toContain('the backup before the upgrade has failed: denied')
  })

  it('returns to the old version if it fails, until it is requested anew', () => {
    const upgrades = { items: [{ status: { failed: 1 } }] }
    const back = render(postgres, v17, { ...applied(upgrading, 2, onOldData), upgrades })
    const later = render(postgres, v17, applied(back, 3, onOldData))
    for (const rendered of [back, later]) {
      expect(stateOf(rendered)).toMatchObject({ major: '16', isStopped: false, isReady: false })
    }

    const withdrawn = render(postgres, v16, applied(later, 3, onOldData))
    expect(withdrawn.isReady).toBe(true)
    expect(render(postgres, v17, applied(withdrawn, 3, onOldData)).progress).toContain('a backup')
  })

  it('refuses a downgrade', () => {
    expect(() => render(postgres, { version: 'v15' }, running)).toThrow('set version to v16')
  })
})
