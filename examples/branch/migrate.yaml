apiVersion: batch/v1
kind: Job
metadata:
  name: migrate-sessions
  namespace: shop
  annotations:
    convoy.kumodo.io/hook: PreApply
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: registry.example.com/shop/web:1.5.0
          args: ["migrate-sessions"]
