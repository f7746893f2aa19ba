# The templates end in .tpl so that `deno fmt` does not parse them as YAML.
image: { repository: registry.invalid/shop, pullPolicy: IfNotPresent }
# No Pods are created, because the control planes have no kubelet.
replicas: 0
components:
  web: { requests: { cpu: 250m, memory: 256Mi }, limits: { memory: 512Mi } }
  worker: { requests: { cpu: 500m, memory: 512Mi }, limits: { memory: 1Gi } }
env:
  LOG_LEVEL: info
  LOG_FORMAT: json
  CONFIG_FILE: /etc/shop/config.yaml
  DATABASE_HOST: postgres.databases.svc.cluster.local
  DATABASE_POOL_SIZE: "20"
  CACHE_URL: redis://redis.databases.svc.cluster.local:6379
  QUEUE_URL: amqp://rabbitmq.queues.svc.cluster.local:5672
  OTEL_EXPORTER_OTLP_ENDPOINT: http://collector.monitoring.svc.cluster.local:4317
  OTEL_TRACES_SAMPLER: parentbased_traceidratio
  SHUTDOWN_TIMEOUT: 25s
routes: [accounts, carts, catalog, checkout, coupons, invoices, orders, payments, prices, returns, reviews, search]
