/** Time series charts of resource metrics. */
export * from './charts.tsx'
