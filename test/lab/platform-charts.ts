/** Serves the charts of the bundle `platform`. */
import { type ChartRepository, startChartRepository } from '../kubernetes/chart-repository.ts'
import { copyChart } from '../kubernetes/operators/local-charts.ts'

const REAL_CHARTS = ['flux-operator', 'flux-instance', 'metallb', 'cloudnative-pg']

/** One ConfigMap stands in for the optional component `mongodb-operator`. */
const OPTIONAL_CHART = {
  name: 'psmdb-operator',
  files: {
    'Chart.yaml': '{ apiVersion: v2, name: psmdb-operator, version: 1.22.0 }',
    'templates/all.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: installed }',
  },
}

/** Keeps its copies of the charts in `directory`. */
export async function servePlatformCharts(directory: string): Promise<ChartRepository> {
  const charts = await Promise.all(REAL_CHARTS.map((name) => copyChart(name, directory)))
  return startChartRepository([...charts, OPTIONAL_CHART])
}
