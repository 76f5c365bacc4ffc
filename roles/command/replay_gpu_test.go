package command

import (
	"bytes"
	"strings"
	"testing"
)

func TestReplayOfGPUs(t *testing.T) {
	t.Chdir(t.TempDir())
	writeImageFile(t, ".", "pods.csv", `name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,qos,creation_time,deletion_time
half,1000,1024,1,500,T4|P100,LS,0,3600
rejected,1000,1024,1,1000,T4,LS,0,3600
any,1000,1024,2,1000,,LS,0,3600
plain,1000,1024,0,0,,LS,0,3600
later,1000,1024,1,1000,T4,LS,3600,7200
`)
	writeImageFile(t, ".", "nodes.csv", "sn,cpu_milli,memory_mib,gpu,model\na,8000,8192,1,T4\nb,8000,9000,3,A10\n")
	for flags, wanted := range map[string][]string{
		"--json":        {`"rejected": 0`, `"vcpu_hours": 5`},
		"--json --gpus": {`"InsufficientInstanceCapacity": 1`, `"gpus": 4`, `"gpu_hours": 4`, `"gpu_utilisation": 0.5`},
		"--gpus":        {"GPU utilisation"},
	} {
		var out bytes.Buffer
		err := Run(t.Context(), strings.Fields("eucad replay --trace pods.csv --format openb --nodes nodes.csv "+flags),
			&out, Program{})
		for _, want := range wanted {
			if err != nil || !strings.Contains(out.String(), want) {
				t.Errorf("%s: error %v, want %s in:\n%.2000s", flags, err, want, &out)
			}
		}
	}
}
