/** Loads each node's network links for the fabric page, as they arrive. */
import type { NodeSummary } from '@keelson/shared/model'
import { type GetNodeHardwareResponse, getNodeHardware } from '@keelson/shared/web'
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { useQuery } from '../../data/index.ts'
import type { WiredNode } from './fabric.ts'

const QUESTION = { sections: ['nics'] }
/** Each node's response includes all its metrics, so polling slows as the node count grows. */
const EACH_MS = 1_000
const SOONEST_MS = 10_000
/** Answers come by the hundred: they are drawn together, and at once when all are there. */
const DRAW_MS = 400

type Told = ReadonlyMap<string, GetNodeHardwareResponse>

/** Renders nothing: repeats one query periodically, and when the node's status changes. */
function Ask({
  everyMs,
  node,
  onAnswer,
  state,
}: {
  readonly node: string
  readonly everyMs: number
  readonly state: string
  readonly onAnswer: (node: string, answer: GetNodeHardwareResponse) => void
}) {
  const { again, value } = useQuery(getNodeHardware, { node, ...QUESTION }, { everyMs })
  const asked = useRef(state)
  useEffect(() => {
    if (asked.current !== state) again()

    asked.current = state
  }, [again, state])
  useEffect(() => {
    if (value) onAnswer(node, value)
  }, [node, onAnswer, value])

  return null
}

/** The links of these nodes, as they load. */
export function useWiring(nodes: readonly NodeSummary[]) {
  const [told, setTold] = useState<Told>(new Map())
  const fresh = useRef(new Map<string, GetNodeHardwareResponse>())
  const count = useRef(nodes.length)
  count.current = nodes.length

  const timer = useRef<ReturnType<typeof setTimeout>>(undefined)
  useEffect(() => () => clearTimeout(timer.current), [])

  const onAnswer = useCallback((node: string, answer: GetNodeHardwareResponse) => {
    const isNew = !fresh.current.has(node)
    fresh.current.set(node, answer)

    const draw = () => {
      clearTimeout(timer.current)
      timer.current = undefined
      setTold(new Map(fresh.current))
    }

    if (isNew && fresh.current.size === count.current) draw()
    else timer.current ??= setTimeout(draw, DRAW_MS)
  }, [])

  const everyMs = Math.max(SOONEST_MS, nodes.length * EACH_MS)
  const states = nodes.map(({ message, name, phase }) => [name, phase, message].join('\n'))
  const questions = useMemo(
    () =>
      nodes.map(({ name }, index) => (
        <Ask key={name} node={name} state={states[index]!} everyMs={everyMs} onAnswer={onAnswer} />
      )),
    [states.join('\n')],
  )

  const wired = nodes.flatMap(({ name, phase }): WiredNode | readonly [] => {
    const answer = told.get(name)
    return answer ? wiredNode(name, phase === 'Online', answer) : []
  })

  return { questions, wired }
}

function wiredNode(name: string, isOnline: boolean, answer: GetNodeHardwareResponse): WiredNode {
  const section = answer.hardware?.sections[0]
  const gaps = new Map(section?.meta?.gaps.map(({ path, reason }) => [path, reason]))
  return { name, isOnline, links: section?.nics?.links ?? [], gaps }
}
