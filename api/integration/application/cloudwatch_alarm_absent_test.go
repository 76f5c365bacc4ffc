package application

import "testing"

func TestAlarmsWithoutDataAreRefused(t *testing.T) {
	inSite(t, func(me, _ user) {
		const billing = `"Namespace": "AWS/Billing", "MetricName": "EstimatedCharges", "Dimensions": `
		for members, want := range map[string]string{
			`"Namespace": "AWS/NATGateway", "MetricName": "PacketsDropCount"`: "metrics in AWS/NATGateway",
			`"Namespace": "AWS/EC2", "MetricName": "CPUCreditBalance"`:        "CPUUtilization",
			billing + `[{"Name": "ServiceName", "Value": "AmazonEC2"}]`:       "ServiceName=AmazonEC2",
		} {
			putAlarm(me.Client, "a", members).Fails("ValidationError", want)
		}
		putAlarm(me.Client, "a", billing+`[{"Name": "Currency", "Value": "USD"}]`).OK()
	})
}
