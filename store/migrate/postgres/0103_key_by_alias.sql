-- An existing disk under alias/aws/ebs keeps the KmsKeyId that it has reported, or Terraform would replace it. That
-- was the alias's ARN, unless release 0.11.0 has run (it was the first to bind the storage) and the key exists.
UPDATE volume SET body = '{"KeyByAlias":true,' || substr(body, 2)
WHERE CASE WHEN json_valid(body) THEN body ->> 'Key' IS NOT NULL AND body ->> 'KMSKey' IS NULL END
  AND (NOT EXISTS (SELECT 1 FROM setting WHERE key LIKE 'storage/%')
    OR account_id NOT IN (SELECT account_id FROM kms_alias WHERE id = account_id || '/alias/aws/ebs'));
UPDATE snapshot SET body = '{"KeyByAlias":true,' || substr(body, 2)
WHERE CASE WHEN json_valid(body) THEN body ->> 'Key' IS NOT NULL AND body ->> 'KMSKey' IS NULL END
  AND (NOT EXISTS (SELECT 1 FROM setting WHERE key LIKE 'storage/%')
    OR account_id NOT IN (SELECT account_id FROM kms_alias WHERE id = account_id || '/alias/aws/ebs'));
