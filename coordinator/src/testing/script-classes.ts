/** Implements the golden test script commands that manage storage classes and labels. */
import type { FailureDomainMode, StorageClassSpec, StoragePoolKind } from '@keelson/shared/model'
import type { ScriptCommand } from '@keelson/shared/testing'
import { classReplication } from './script-replication.ts'
import { list, longKey, pairs, submit, type Verb } from './script-tools.ts'

/** `class create | update | delete`, `label volume data tier=gold rack-`. */
export const CLASS_VERBS: Readonly<Record<string, Verb>> = {
  'class create': (world, { flag }, [name = '']) =>
    submit(world, 'CreateClass', name, { name, labels: {}, spec: specOf(flag) }),
  'class update': (world, { flag }, [name = '']) => {
    const expectedResourceVersion = Number(flag('expect') ?? 0)
    return submit(world, 'UpdateClass', name, { name, spec: specOf(flag), expectedResourceVersion })
  },
  'class delete': (world, _command, [name = '']) => submit(world, 'DeleteClass', name, { name }),

  label: (world, { flag }, [kind = '', name = '', ...changes]) =>
    submit(world, 'UpdateLabels', name, {
      kind,
      name,
      setLabels: pairs(changes.filter((text) => text.includes('='))),
      removeLabels: changes.flatMap((text) =>
        text.endsWith('-') ? longKey(text.slice(0, -1)) : [],
      ),
      expectedResourceVersion: Number(flag('expect') ?? 0),
    }),
}

function specOf(flag: ScriptCommand['flag']): StorageClassSpec {
  return {
    replicas: Number(flag('replicas') ?? 1),
    pool: flag('pool') ?? '',
    poolKinds: list(flag('kinds')) as StoragePoolKind[],
    poolSelector: flag('selector') ?? '',
    failureDomain: longKey(flag('domain') ?? 'rack'),
    failureDomainMode: (flag('mode') ?? 'PreferDifferent') as FailureDomainMode,
    ...classReplication(flag),
    ...(flag('access') === 'Remote' && { access: 'Remote' }),
    ...(flag('encrypted') === 'yes' && { encrypted: true }),
  }
}
