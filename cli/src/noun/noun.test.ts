import { WatchType } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { nouns } from '../commands/index.ts'
import { NON_RESOURCE_NAMES } from '../completion/names.ts'
import { createFakeCluster, type FakeCluster, sampleVolume } from '../testing/index.ts'
import { isGroup, type Verb, type VerbGroup } from '../verb/index.ts'

let cluster: FakeCluster
let asked: string[]

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  cluster.services = {
    volumes: {
      async listVolumes({ labelSelector }) {
        asked.push(`list ${labelSelector}`)
        const volumes = ['a', 'b'].map((name) => sampleVolume(name))
        return { volumes, nextPageToken: '', resourceVersion: 7n }
      },
      getVolume: async ({ name }) => ({ volume: sampleVolume(name) }),
      async deleteVolume({ dryRun, name }) {
        if (name === 'used') throw new KeelsonError('FAILED_PRECONDITION', 'volume "used" is used')

        asked.push(`${dryRun ? 'try' : 'delete'} ${name}`)
        return { volume: sampleVolume(name) }
      },
      async *watchVolumes() {
        const watched = { type: WatchType.WATCH_TYPE_ADDED, resourceVersion: 8n }
        yield { ...watched, volume: sampleVolume('a') }
        yield { ...watched, volume: sampleVolume('b') }
        yield { ...watched, type: WatchType.WATCH_TYPE_BOOKMARK, volume: undefined }
      },
    },
  }
})

describe('a command on several resources', () => {
  it('continues with the other resources when one fails', async () => {
    const { code, stderr, stdout } = await cluster.run('volume rm a used b --no-wait')
    expect([code, stdout]).toEqual([6, 'volume/a is being deleted\nvolume/b is being deleted\n'])
    expect(stderr).toBe('error: 1 of 3 failed\n  volume "used" is used\n')
  })

  it('deletes by selector only after confirmation', async () => {
    const line = 'volume delete -l app=db --no-wait'
    expect(await cluster.run(line)).toMatchObject({ code: 2 })
    expect(await cluster.run(line, { answer: 'n' })).toMatchObject({ code: 2 })
    expect(asked).toEqual(['list app=db', 'list app=db'])

    const { stderr } = await cluster.run(line, { answer: 'y' })
    expect(stderr).toBe('volume/a\nvolume/b\nDelete 2 volumes? [y/N] ')
    await cluster.run(`${line} --yes`)
    await cluster.run('volume delete -l app=db --dry-run')
    expect(asked.filter((one) => !one.startsWith('list'))).toEqual([
      'delete a',
      'delete b',
      'delete a',
      'delete b',
      'try a',
      'try b',
    ])
  })

  it.each([
    ['volume delete', "missing required argument 'name'"],
    ['volume show a -l b=c', 'names and --selector are mutually exclusive'],
    ['volume label a', 'missing changes'],
  ])('%s is a usage error', async (line, message) => {
    const { code, stderr } = await cluster.run(line)
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)])
  })

  it('prints a single JSON list, in the same format as the list command', async () => {
    const shown = JSON.parse((await cluster.run('volume show a b -o json')).stdout)
    expect(shown.volumes.map((one: { meta: { name: string } }) => one.meta.name)).toEqual([
      'a',
      'b',
    ])
    expect(JSON.parse((await cluster.run('volume show a -o json')).stdout)).toHaveProperty('volume')
  })
})

it('--watch prints changes of all resources, or only of the named resource', async () => {
  expect((await cluster.run('volume list --watch -o name')).stdout).toBe('volume/a\nvolume/b\n')
  expect((await cluster.run('volume get b --watch -o name')).stdout).toBe('volume/b\n')
})

it('the edit command reopens the editor with the reason when a change is refused, and lets the user cancel', async () => {
  const texts: string[] = []

  const edit = (text: string) => {
    texts.push(text)
    return texts.length === 1 ? text.replace('name: data', 'name: other') : text
  }

  const { code, stderr } = await cluster.run('volume edit data', { answer: '', edit })
  expect([code, stderr]).toEqual([2, expect.stringContaining('cannot be renamed')])
  expect(texts[1]).toMatch(
    /^#.*\n#\n# .*cannot be renamed.*\nvolume:\n {2}meta:\n {4}name: other\n/,
  )
})

describe('list --where', () => {
  const list = (answer: object) => {
    const requests: object[] = []
    cluster.services.volumes = {
      async listVolumes(request) {
        requests.push(request)
        const volumes = [sampleVolume('a')]
        return { volumes, nextPageToken: '', resourceVersion: 7n, ...answer }
      },
    }

    return requests
  }

  const line = 'volume list -o name --where spec.pool=a,b|c --where status.phase!=Ready'

  it('sends every condition to the coordinator unchanged', async () => {
    const requests = list({})
    expect(await cluster.run(line)).toMatchObject({ code: 0, stdout: 'volume/a\n' })
    expect(requests).toMatchObject([{ where: ['spec.pool=a,b|c', 'status.phase!=Ready'] }])
  })

  it('cannot be combined with resource names', async () => {
    const { code, stderr } = await cluster.run('volume list a --where spec.pool=b')
    expect([code, stderr]).toEqual([2, expect.stringContaining('are mutually exclusive')])
  })
})

describe('shell completion', () => {
  const known = new Set(['file', ...Object.keys(NON_RESOURCE_NAMES)])
  for (const { name, resource } of nouns) {
    if (resource) known.add(name)
  }

  const wordsOf = (command: Verb | VerbGroup): unknown[] =>
    isGroup(command)
      ? command.verbs.flatMap(wordsOf)
      : [...Object.values(command.args ?? {}), ...Object.values(command.flags ?? {})].flatMap(
          ({ complete }) => (typeof complete === 'string' ? complete : []),
        )

  it.each(nouns)('for the $name commands refers only to known resource kinds', async ({ load }) => {
    expect(wordsOf(await load()).filter((word) => !known.has(String(word)))).toEqual([])
  })
})
