# Helm values that run campana in place of Alertmanager:
#   helm upgrade --install monitoring prometheus-community/kube-prometheus-stack -f THIS_FILE
alertmanager:
  alertmanagerSpec:
    image:
      registry: registry.example
      repository: campana
      tag: "0.4.0-dev"
    # The Alertmanager version that campana is compatible with. The operator selects flags and
    # configuration keys by it. It defaults to the image tag, which the operator rejects as too old.
    version: v0.35.0
